using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Chirps.Engine.Membership;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Monitoring;

/// <summary>
/// Warns if two nodes use the same reader name at the same time. Both then process every message, and one that stops loses its position. Nodes publish the hashes of their
/// reader names in a key-value.
/// </summary>
internal sealed partial class ReaderNameWatch : IAsyncDisposable
{
    /// <summary>The key in which a node publishes its reader names.</summary>
    public const string Key = "chirps/readers";

    /// <summary>The maximum number of names that a node publishes, which take 8 KB of its key-values.</summary>
    private const int NamesMax = 1000;

    /// <summary>How long two nodes must use the same name before a warning. Shorter overlaps are normal when a reader moves to another node.</summary>
    private static readonly TimeSpan _overlapMax = TimeSpan.FromSeconds(3);

    private readonly ReaderNames _names;
    private readonly INodeContext _node;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Dictionary<(ulong Name, MemberId Other), (long Since, bool IsLogged)> _shared = [];
    private readonly GuardedLoop _loop;
    private byte[] _published = [];

    public ReaderNameWatch(ReaderNames names, INodeContext node, TimeProvider time, ILogger log)
    {
        (_names, _node, _time, _log) = (names, node, time, log);
        _loop = new GuardedLoop("The watch for readers' names", WatchAsync, log, time);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task WatchAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var changed = _names.Changed.Next;
            var mine = _names.All;
            try
            {
                await PublishAsync(mine, stopping).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The node has stopped.
                return;
            }

            Compare(mine);
            await changed.WaitAsync(mine.Count == 0 ? Timeout.InfiniteTimeSpan : _overlapMax, _time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task PublishAsync(ILookup<ulong, ReaderName> mine, CancellationToken stopping)
    {
        // Sorted, so that the same names give the same value: each change is sent to all nodes.
        var value = MemoryMarshal.AsBytes(mine.Select(static name => name.Key).Order().Take(NamesMax).ToArray().AsSpan()).ToArray();
        if (!value.AsSpan().SequenceEqual(_published))
        {
            await _node.SetReservedAsync(Key, value, stopping).ConfigureAwait(false);
            _published = value;
        }
    }

    private void Compare(ILookup<ulong, ReaderName> mine)
    {
        var now = _time.GetTimestamp();
        var shared = (mine.Count == 0 ? [] : Others()).Where(one => mine[one.Name].Any(reader => reader.ConflictsWith(one.Other))).ToHashSet();
        foreach (var ended in _shared.Keys.Where(one => !shared.Contains(one)).ToArray())
        {
            _shared.Remove(ended);
        }

        foreach (var one in shared)
        {
            var (since, isLogged) = _shared.GetValueOrDefault(one, (now, false));
            if (!isLogged && _time.GetElapsedTime(since, now) >= _overlapMax)
            {
                isLogged = true;
                var reader = mine[one.Name].First();
                LogTwice(_log, reader.Name, reader.Channel, _node.Self.ToString(), one.Other.ToString());
            }

            _shared[one] = (since, isLogged);
        }
    }

    private IEnumerable<(ulong Name, MemberId Other)> Others()
    {
        var view = _node.Membership;
        foreach (var state in _node.ClusterState)
        {
            if (state.Owner == view.Self.Id
                || state.Find(Key) is not { } entry
                || !view.TryGet(state.Owner, out var member)
                || member.Generation != state.Generation
                || member.Status != MemberStatus.Alive)
            {
                continue;
            }

            for (var at = 0; at + sizeof(ulong) <= entry.Value.Length; at += sizeof(ulong))
            {
                yield return (BinaryPrimitives.ReadUInt64LittleEndian(entry.Value.Span[at..]), state.Owner);
            }
        }
    }

    [LoggerMessage(
        3258,
        LogLevel.Warning,
        "Reader {Name} of channel {Channel} is in use on {Node} and on {Other}: each receives every message, and after a stop misses the messages of that time. "
            + "Use different names, or use a group to share the work")]
    private static partial void LogTwice(ILogger logger, string name, string channel, string node, string other);
}
