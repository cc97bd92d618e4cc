using System.Text.Json;
using System.Text.Json.Serialization;

namespace Chirps.Channels.Groups.Protocol;

/// <summary>A message of the group log. Each entry renews the session that wrote it. The format is documented in <c>docs/contributors/wire-format.md</c>.</summary>
/// <param name="Session">The session of the writer.</param>
/// <param name="Sequence">The number of the entry in its session, from 1. An entry that arrives after a later one is ignored.</param>
internal sealed record GroupEntry(string Session, long Sequence)
{
    /// <summary>Opens the session if it is above zero: after how many milliseconds without an entry others may end it.</summary>
    public long Timeout { get; init; }

    /// <summary>The offset of the newest snapshot or reset that the writer knows; <see langword="null"/> if there is none.</summary>
    public ulong? Start { get; init; }

    /// <summary>Whether the entry discards the state, because the writer could not read it. <see cref="Timeout"/> is then how long claims are refused.</summary>
    public bool Reset { get; init; }

    /// <summary>The state at an earlier offset, from which new readers start.</summary>
    public GroupSnapshot? Snapshot { get; init; }

    /// <summary>The requested changes, in order.</summary>
    public GroupChange[]? Changes { get; init; }

    /// <returns><see langword="null"/> if the bytes are not an entry.</returns>
    public static GroupEntry? Parse(ReadOnlySpan<byte> json)
    {
        try
        {
            var entry = JsonSerializer.Deserialize(json, GroupJson.Default.GroupEntry);
            var isValid = entry is { Session.Length: > 0, Sequence: > 0 } && entry.Snapshot is null or { IsValid: true }
                && Array.TrueForAll(entry.Changes ?? [], static change => change?.Kind is not null);
            return isValid ? entry : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns the offset of the entry that a new reader starts with, if this is the last one.</summary>
    /// <param name="offset">The offset of this entry.</param>
    /// <returns><see langword="null"/> if it starts with an empty state at offset 0.</returns>
    public ulong? StartOf(ulong offset) => Reset || Snapshot is not null ? offset : Start;

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, GroupJson.Default.GroupEntry);
}

/// <summary>A change that a session requests. <see cref="GroupState"/> decides whether it takes effect. Unknown kinds are ignored.</summary>
internal sealed record GroupChange(string Kind)
{
    public const string Join = "join";
    public const string Leave = "leave";
    public const string Claim = "claim";
    public const string Save = "save";
    public const string Release = "release";
    public const string Expire = "expire";

    public string? Channel { get; init; }

    public string? Group { get; init; }

    public string? Member { get; init; }

    /// <summary>Join: the number of partitions of the channel.</summary>
    public int Partitions { get; init; }

    /// <summary>Join: the partitions that the member cannot work on.</summary>
    public int[]? Declined { get; init; }

    public int Partition { get; init; }

    /// <summary>Save and release: the epoch of the claim.</summary>
    public ulong Epoch { get; init; }

    /// <summary>Save and release: see <see cref="WorkProgress"/>.</summary>
    public string? Progress { get; init; }

    /// <summary>Expire: the silent session.</summary>
    public string? Session { get; init; }

    /// <summary>Expire: the last entry of the silent session.</summary>
    public long Sequence { get; init; }
}

/// <summary>The result of all entries before the offset <paramref name="Next"/>.</summary>
internal sealed record GroupSnapshot(ulong Next, SessionRecord[] Sessions, MemberRecord[] Members, ClaimRecord[] Claims)
{
    [JsonIgnore]
    public bool IsValid => Sessions is not null && Members is not null && Claims is not null
        && Array.TrueForAll(Sessions, static session => session?.Id is not null)
        && Array.TrueForAll(Members, static member => member is { Channel: not null, Group: not null, Id: not null, Session: not null, Partitions: >= 0 and <= GroupState.PartitionsMax })
        && Array.TrueForAll(Claims, static claim => claim is { Channel: not null, Group: not null });
}

/// <summary>A process that takes part in groups, with its last entry and its timeout in milliseconds.</summary>
internal sealed record SessionRecord(string Id, long Sequence, long Timeout);

/// <summary>A member of a group.</summary>
internal sealed record MemberRecord(string Channel, string Group, string Id, string Session, int Partitions, int[]? Declined);

/// <summary>A partition that has an owner, or whose last owner has left information for the next one.</summary>
/// <param name="Channel">The channel.</param>
/// <param name="Group">The group.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Epoch">The offset of the entry that claimed it last.</param>
/// <param name="Session">The session of the owner; <see langword="null"/> if the partition is free.</param>
/// <param name="Member">The owner.</param>
/// <param name="Progress">The saved progress.</param>
/// <param name="Unclean">Whether an owner has lost the partition with its session, and none has released it since.</param>
internal sealed record ClaimRecord(string Channel, string Group, int Partition, ulong Epoch, string? Session, string? Member, string? Progress, bool Unclean);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(GroupEntry))]
internal sealed partial class GroupJson : JsonSerializerContext;
