using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Seeds;

/// <summary>Records the address of this node in the store every few seconds, and gives the node the addresses of the others.</summary>
/// <remarks>A node reads only after its own record is stored. So of two nodes that start together, at least one sees the other.</remarks>
internal sealed partial class SeedExchange(INodeContext node, StoreLink link, TimeProvider time, ILogger log)
{
    /// <summary>How many records are read. In a large mesh they are a sample, which is enough to join it, and differs each time.</summary>
    private const int RecordsMax = 128;

    /// <summary>The average pause between two records.</summary>
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(1);

    private readonly ChannelWriter _writer = new(link, new AppendWait { IsQuiet = true });
    private (TlsMaterial Material, AuthorityIds Ids)? _authorities;
    private DateTimeOffset? _firstStoredAt;
    private long? _refusedSince;
    private volatile string? _problem;

    /// <summary>Reports a store that is connected, but keeps refusing the records, and nodes that cannot be dialed. The link reports a store that is away.</summary>
    public HealthCheck? Check() => _problem is { } problem ? new HealthCheck("seeds", true, problem) { IsDegraded = true } : null;

    /// <summary>Runs until it is canceled, or the node has left: a new node would wait for its answer.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        while (!node.Ended.IsCancellationRequested)
        {
            var changed = link.Changed.Next;
            if (!link.IsConnected)
            {
                (_refusedSince, _problem) = (null, null);
                await Waits.ForAnyAsync([changed], _retryPause, time, stopping).ConfigureAwait(false);
                stopping.ThrowIfCancellationRequested();
                continue;
            }

            var isDone = await TryExchangeAsync(stopping).ConfigureAwait(false);

            // Varied, so that the order of the records changes.
            var pause = _interval * (0.75 + (0.5 * Random.Shared.NextDouble()));
            await Task.Delay(isDone ? pause : _retryPause, time, stopping).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryExchangeAsync(CancellationToken stopping)
    {
        try
        {
            var conflict = await ExchangeAsync(stopping).ConfigureAwait(false);
            _refusedSince = null;
            Report(conflict);
            return true;
        }
        catch (StoreException failure)
        {
            _refusedSince ??= time.GetTimestamp();
            if (time.GetElapsedTime(_refusedSince.Value) >= SeedChoice.RecentTime)
            {
                Report($"channel {DurableChannels.Seeds} cannot be used, so new nodes may not find this mesh: {failure.Message}");
            }

            return false;
        }
    }

    /// <returns>The result of <see cref="SeedChoice.FindConflict"/>.</returns>
    /// <exception cref="StoreException">The store failed. The node keeps the addresses that it has.</exception>
    private async Task<string?> ExchangeAsync(CancellationToken stopping)
    {
        var (self, authorities) = (node.Membership.Self, CurrentAuthorities());
        var own = new SeedRecord(node.Cluster, self.Id, self.Address, authorities.Issuers);
        IggyMessage[] messages = [new(own.ToBytes()) { Id = DurableCodec.IdOf(link.NewMessageId()) }];
        var written = await _writer.WriteAsync(DurableChannels.Seeds, 0, messages, stopping).ConfigureAwait(false);
        written.EnsureStored();

        using var found = await link.Required().FindAsync(DurableChannels.Seeds, 0, Seek.Newest, RecordsMax, stopping).ConfigureAwait(false);
        var (records, now) = Read(found, messages[0].Id);
        _firstStoredAt ??= now;
        var members = node.Joined.IsCompleted ? node.Membership.Members : [];
        node.JoinRecorded(SeedChoice.Choose(records, own, authorities.Trusted, members));
        return SeedChoice.FindConflict(records, own, authorities.Trusted, now - _firstStoredAt.Value);
    }

    /// <exception cref="StoreException">The result lacks the record of this node, so it may lack others too.</exception>
    private static (List<AgedRecord> Records, DateTimeOffset OwnTime) Read(PolledMessages found, UInt128 ownId)
    {
        List<(SeedRecord Record, DateTimeOffset StoredAt)> records = [];
        DateTimeOffset? ownTime = null;
        foreach (var message in found)
        {
            var storedAt = IggyTime.ToInstant(message.BrokerMicroseconds);
            if (message.Id == ownId)
            {
                ownTime = storedAt;
            }

            if (SeedRecord.Parse(message.Payload) is { } record)
            {
                records.Add((record, storedAt));
            }
        }

        var now = ownTime ?? throw new StoreException(StoreFault.InvalidAnswer, "The store does not return the record that it has just confirmed.");
        return (records.ConvertAll(one => new AgedRecord(one.Record, now - one.StoredAt)), now);
    }

    private AuthorityIds CurrentAuthorities()
    {
        var material = node.Material;
        if (!ReferenceEquals(_authorities?.Material, material))
        {
            _authorities = (material, AuthorityIds.Of(material));
        }

        return _authorities!.Value.Ids;
    }

    private void Report(string? problem)
    {
        if (_problem is null && problem is not null)
        {
            LogNotExchanged(log, problem);
        }

        _problem = problem;
    }

    [LoggerMessage(3360, LogLevel.Warning, "Nodes cannot find each other through the store: {Why}")]
    private static partial void LogNotExchanged(ILogger logger, string why);
}
