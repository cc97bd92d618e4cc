using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Adapter;

/// <summary>The channels in one stream of an Iggy server or cluster, or of the embedded server. This part has the messages.</summary>
internal sealed partial class IggyStore : IChannelStore
{
    /// <summary>The embedded server holds 64 requests of a connection. The rest is for the group log and for watches.</summary>
    private const int HeldPollsMax = 56;

    private const int HeldPollMessages = 256;
    private const int FewReaders = 32;

    private readonly IggyClient _original;
    private readonly IggyStoreSettings _settings;
    private readonly IggyAppender _appender;

    /// <param name="client">The client, which the caller owns.</param>
    /// <param name="stream">The stream whose topics are the channels.</param>
    /// <param name="settings">The settings; <see langword="null"/> for the defaults.</param>
    public IggyStore(IggyClient client, string stream, IggyStoreSettings? settings = null)
    {
        (_original, Client, Stream, _settings) = (client, client, stream, settings ?? new());
        _appender = new IggyAppender(client, stream, _settings.OnCaveat);
    }

    private IggyStore(IggyStore original, TimeSpan timeout)
        => (_original, Client, Stream, _settings, _appender) = (original._original, original.Client.WithTimeout(timeout), original.Stream, original._settings, original._appender);

    public IggyClient Client { get; }

    public string Stream { get; }

    public bool IsConnected => Client.IsConnected;

    public StoreConnection Connection => new(_original, Client.Logins);

    public StoreTraits Traits => new()
    {
        WaitsMax = Client.CanWait ? HeldPollsMax : 0,
        DirectReadersMax = FewReaders,
        ReportsChanges = Client.CanWaitForChange,
        HasReplicas = Client.IsCluster,
        NeedsRegistration = !Client.IsEmbedded,
    };

    public IChannelStore WithTimeout(TimeSpan timeout) => new IggyStore(this, timeout);

    public ValueTask<Appended> AppendAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, AppendWait wait, CancellationToken cancellationToken)
        => _appender.AppendAsync(Client, channel, partition, messages, wait, cancellationToken);

    public Task<ulong?> CheckAsync(ReadHistory history, CancellationToken cancellationToken) => new PartitionPoller(this, history).CheckAsync(cancellationToken).WithStoreErrors();

    public Task<PartitionAnswer> ReadAsync(ReadHistory history, ulong from, int count, PolledMessages? awaited, CancellationToken cancellationToken)
        => new PartitionPoller(this, history).PollAsync(from, count, awaited, cancellationToken).WithStoreErrors();

    public Task<PolledMessages> FindAsync(string channel, uint partition, Seek seek, int count, CancellationToken cancellationToken)
    {
        var strategy = seek.Kind switch
        {
            SeekKind.Oldest => PollingStrategy.First,
            SeekKind.Newest => PollingStrategy.Last,
            SeekKind.Offset => PollingStrategy.FromOffset(seek.Value),
            _ => new PollingStrategy(PollingKind.Timestamp, seek.Value),
        };
        return Client.PollConfirmedAsync(Stream, channel, partition, strategy, count, cancellationToken).WithStoreErrors();
    }

    public async Task<PolledMessages?> WaitForMessageAsync(string channel, uint partition, ulong from, TimeSpan time)
        => await Client.PollAndWaitAsync(ConfirmedPolls.Reader, Stream, channel, partition, from, HeldPollMessages, time).WithStoreErrors().ConfigureAwait(false);

    public Task<ulong> WaitForChangeAsync(ulong seen, TimeSpan time) => Client.WaitForChangeAsync(seen, time).AsTask().WithStoreErrors();
}
