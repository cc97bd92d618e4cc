using Chirps.Consensus.Replication;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.State;

/// <content>Agreed values.</content>
internal sealed partial class ConsensusState
{
    private const int WritesKnown = 8;

    private readonly Dictionary<string, Item> _values = [];
    private RecentWrites _recentWrites = new(0);
    private long _valueBytes;

    /// <summary>The keys of all values.</summary>
    public IEnumerable<string> Keys => _values.Keys;

    /// <summary>Returns a value. Its version is 0 if it does not exist.</summary>
    public (ReadOnlyMemory<byte> Value, long Version) Get(string key) => _values.TryGetValue(key, out var item) ? (item.Value, item.Version) : default;

    /// <summary>Returns the values whose keys have a prefix and follow a key, in no order.</summary>
    public ValueRow[] ListValues(string prefix, string after) =>
    [
        .. _values.Where(one => one.Key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(one.Key, after) > 0)
            .Select(static one => new ValueRow(one.Key, one.Value.Version, one.Value.Value)),
    ];

    private Usage GrowthOfWrite(PutCommand put) => _values.TryGetValue(put.Key, out var item)
        ? new Usage(ValueBytes: Math.Max(0, put.Value.Length - item.Value.Length))
        : new Usage(Values: 1, ValueBytes: put.Key.Length + put.Value.Length);

    private CommandResult Put(PutCommand command)
    {
        var result = CompareAndSet(command);
        if (_recentWrites.Find(command.Id) is { Code: (int)StateCode.Done } first)
        {
            return first;
        }

        _recentWrites.Add(command.Id, result, Revision);
        return result;
    }

    private CommandResult CompareAndSet(PutCommand command)
    {
        var present = _values.GetValueOrDefault(command.Key) ?? Item.None;
        if (present.Writes.FirstOrDefault(write => write.Id == command.Id) is { Version: > 0 } done)
        {
            return Result(StateCode.Done, done.Version);
        }

        if (command.ExpectedVersion != present.Version)
        {
            // An earlier copy could only have been the next write after the expected version.
            var isNextKnown = command.ExpectedVersion >= _recentWrites.CompleteAfter || present.Writes.Any(write => write.Version == command.ExpectedVersion);
            return Result(isNextKnown ? StateCode.NeverWritten : StateCode.OtherVersion, present.Version);
        }

        Set(command.Key, new Item(Revision, [(command.Id, Revision), .. present.Writes.Take(WritesKnown - 1)], command.Value.ToArray()));
        _changed.Add(new StatePart(command.Key));
        return Result(StateCode.Done, command.Value.IsEmpty ? 0 : Revision);
    }

    private void Set(string key, Item item)
    {
        if (_values.Remove(key, out var old))
        {
            _valueBytes -= key.Length + old.Value.Length;
        }

        if (!item.Value.IsEmpty)
        {
            _values[key] = item;
            _valueBytes += key.Length + item.Value.Length;
        }
    }

    /// <summary>A value with its last writes. They identify a repeated write even if others have written since.</summary>
    private sealed record Item(long Version, (Guid Id, long Version)[] Writes, ReadOnlyMemory<byte> Value)
    {
        public static Item None { get; } = new(0, [], default);
    }
}
