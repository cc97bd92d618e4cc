namespace Chirps.Consensus.Raft;

/// <summary>The kind of a log entry.</summary>
internal enum EntryKind : byte
{
    /// <summary>A command for the state machine.</summary>
    Command,

    /// <summary>The first entry of a leader. When it is committed, all earlier entries are too (Raft, section 8).</summary>
    Empty,

    /// <summary>The voters from this entry on, encoded by <see cref="Configuration"/>.</summary>
    Configuration,
}

/// <summary>An entry of the replicated log. Its data is immutable.</summary>
/// <param name="Term">The term of the leader that created it.</param>
/// <param name="Index">Its position. The first entry has index 1.</param>
/// <param name="Kind">What the entry contains.</param>
/// <param name="Data">The data, opaque except for configurations.</param>
internal readonly record struct LogEntry(ulong Term, ulong Index, EntryKind Kind, ReadOnlyMemory<byte> Data);
