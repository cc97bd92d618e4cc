using Chirps.Consensus.Replication;

namespace Chirps.Consensus.State;

/// <summary>The results of the latest writes, so that a repeated write gets the result of its first copy. Not part of snapshots: it changes results, but never the state.</summary>
/// <param name="revision">The revision of the state when it was created.</param>
internal sealed class RecentWrites(long revision)
{
    /// <summary>At least this many writes are known, and at most twice as many.</summary>
    public const int Capacity = 16_384;

    private Dictionary<Guid, CommandResult> _newer = [];
    private Dictionary<Guid, CommandResult> _older = [];
    private long _newerAfter = revision;

    /// <summary>All writes with a higher revision are known.</summary>
    public long CompleteAfter { get; private set; } = revision;

    public CommandResult? Find(Guid id) => _newer.TryGetValue(id, out var result) || _older.TryGetValue(id, out result) ? result : null;

    public void Add(Guid id, CommandResult result, long revision)
    {
        _newer[id] = result;
        if (_newer.Count == Capacity)
        {
            (_older, _newer) = (_newer, _older);
            _newer.Clear();
            (CompleteAfter, _newerAfter) = (_newerAfter, revision);
        }
    }
}
