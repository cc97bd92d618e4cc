using System.Buffers.Binary;
using System.Text;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;
using Chirps.Node;

namespace Chirps.Postgres;

/// <summary>
/// Tells the other nodes which partitions have new messages. PostgreSQL's <c>NOTIFY</c> would serialize all commits of the server, and fails behind PgBouncer.
/// Announcements can be lost, and a silent partition is rarely polled, so each is repeated once. Thread-safe.
/// </summary>
internal sealed class MeshWakeUps : IAsyncDisposable
{
    /// <summary>An announcement is a list of a partition (16 bits), the length of a channel's name (8 bits), and the name. It fits into one datagram.</summary>
    private const int BytesMax = 700;

    private const int EntryBytes = 3;

    /// <summary>The minimum time between two announcements.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(1);

    private readonly INodeContext _node;
    private readonly PartitionWaits _waits;
    private readonly Lock _gate = new();
    private readonly ChangeSignal _added = new();
    private readonly IDisposable _receiving;
    private readonly GuardedLoop _sending;
    private readonly HashSet<PartitionName> _unrepeated = [];
    private HashSet<PartitionName> _unsent = [];

    public MeshWakeUps(INodeContext node, PartitionWaits waits)
    {
        (_node, _waits) = (node, waits);
        _receiving = node.Receive(Topics.Appended, Receive);
        _sending = new GuardedLoop("Announcing stored messages", SendAsync, node.Log, TimeProvider.System);
    }

    public void Announce(PartitionName partition)
    {
        lock (_gate)
        {
            _unsent.Add(partition);
            _unrepeated.Add(partition);
        }

        _added.Raise();
    }

    /// <summary>Repeats the announcements since the last call.</summary>
    public void Repeat()
    {
        lock (_gate)
        {
            _unsent.UnionWith(_unrepeated);
            _unrepeated.Clear();
        }

        _added.Raise();
    }

    public ValueTask DisposeAsync()
    {
        _receiving.Dispose();
        return _sending.DisposeAsync();
    }

    private static IEnumerable<byte[]> Encode(IEnumerable<PartitionName> partitions)
    {
        var bytes = new List<byte>();
        foreach (var (channel, number) in partitions)
        {
            var name = Encoding.UTF8.GetBytes(channel);
            if (bytes.Count + EntryBytes + name.Length > BytesMax)
            {
                yield return [.. bytes];
                bytes.Clear();
            }

            bytes.AddRange([(byte)number, (byte)(number >> 8), (byte)name.Length, .. name]);
        }

        yield return [.. bytes];
    }

    private RefusalReason? Receive(InboundMessage message)
    {
        for (var rest = message.Payload.Span; rest.Length >= EntryBytes && rest.Length >= EntryBytes + rest[2]; rest = rest[(EntryBytes + rest[2])..])
        {
            _waits.Wake(new PartitionName(Encoding.UTF8.GetString(rest.Slice(EntryBytes, rest[2])), BinaryPrimitives.ReadUInt16LittleEndian(rest)));
        }

        message.Dispose();
        return null;
    }

    private async Task SendAsync(CancellationToken stopping)
    {
        while (true)
        {
            var added = _added.Next;
            HashSet<PartitionName> partitions;
            lock (_gate)
            {
                (partitions, _unsent) = (_unsent, []);
            }

            if (partitions.Count == 0)
            {
                await added.WaitAsync(stopping).ConfigureAwait(false);
                continue;
            }

            // A node with another store may be too old to know the topic, and would pass the announcement to its application.
            var members = _node.ClusterState.Where(state => state.Owner != _node.Self && state.Find(PostgresLink.StoreKey) is not null && _node.Membership.IsLive(state)).ToArray();
            foreach (var group in partitions.GroupBy(static partition => DurableChannels.NodeOf(partition.Channel)))
            {
                var sends = from announcement in Encode(@group)
                            from member in members
                            where @group.Key is null || @group.Key == member.Owner
                            select _node.SendAsync(member.Owner, announcement, Profile.Ephemeral, Topics.Appended, cancellationToken: stopping).AsTask();
                Task.WhenAll(sends).Ignore();
            }

            await Task.Delay(_pause, stopping).ConfigureAwait(false);
        }
    }
}
