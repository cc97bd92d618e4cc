using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Adapter;

/// <summary>The channels in one stream of an Iggy server or cluster, or of the embedded server. This part has the messages.</summary>
internal sealed partial class IggyStore : IChannelStore
{
    private readonly IggyClient _original;
    private readonly IggyStoreSettings _settings;
    private readonly IggyAppender _appender;
    private readonly HeldPolls _heldPolls;
    private readonly ServerChanges _changes;

    /// <param name="client">The client, which the caller owns.</param>
    /// <param name="stream">The stream whose topics are the channels.</param>
    /// <param name="settings">The settings; <see langword="null"/> for the defaults.</param>
    public IggyStore(IggyClient client, string stream, IggyStoreSettings? settings = null)
    {
        (_original, Client, Stream, _settings) = (client, client, stream, settings ?? new());
        _appender = new IggyAppender(client, stream, _settings.OnCaveat);
        _heldPolls = new HeldPolls(client, stream);
        _changes = new ServerChanges(client);
    }

    private IggyStore(IggyStore original, TimeSpan timeout)
    {
        Client = original.Client.WithTimeout(timeout);
        (_original, Stream, _settings) = (original._original, original.Stream, original._settings);
        (_appender, _heldPolls, _changes) = (original._appender, original._heldPolls, original._changes);
    }

    public IggyClient Client { get; }

    public string Stream { get; }

    public bool IsConnected => Client.IsConnected;

    public StoreConnection Connection => new(_original, Client.Logins);

    public IChannelStore WithTimeout(TimeSpan timeout) => new IggyStore(this, timeout);

    public Guid NewMessageId() => RandomIds.Next();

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

    public Task<PolledMessages?>? TryWait(StoreWait wait) => wait.History is { } history ? _heldPolls.TryHold(history, wait) : _changes.TryWait();
}
