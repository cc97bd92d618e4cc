using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>A member that may host the store, as it describes itself in its key-values. Nodes of version 0.4 and older do not.</summary>
/// <param name="Member">The member.</param>
/// <param name="Disk">The disk of its store, which may differ from that of its data directory.</param>
internal sealed record HostCandidate(MemberId Member, DiskKind Disk)
{
    /// <summary>The key. Its value is words separated by spaces: <c>lasting</c> or <c>temporary</c>, then <c>first</c>, <c>stopping</c> and <c>rules2</c> if they apply.</summary>
    public const string Key = "chirps/iggy/candidate";

    /// <summary>Whether it knows no server, and the seeds choose it to create the store: it has none, or is the first one.</summary>
    public bool IsFirst { get; init; }

    /// <summary>Whether its process is about to end.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Whether it knows standings and the order of take-overs, as nodes do since version 0.6.</summary>
    public bool HasCurrentRules { get; init; }

    /// <summary>Its standing with that disk. It is published in <see cref="MemberStanding.Key"/>.</summary>
    public Standing Standing { get; init; } = Standing.Started;

    /// <summary>The generation of its process, which grows with the time of the start.</summary>
    public ulong Generation { get; init; }

    /// <summary>Reads the key; <see langword="null"/> if the member has none.</summary>
    public static HostCandidate? Read(NodeStateView? state)
    {
        var words = Encoding.UTF8.GetString((state?.Find(Key)?.Value ?? default).Span).Split(' ');
        if (state is null || words[0] is not ("lasting" or "temporary"))
        {
            return null;
        }

        var disk = words[0] == "lasting" ? DiskKind.Lasting : DiskKind.Temporary;
        return new HostCandidate(state.Owner, disk)
        {
            HasCurrentRules = words.Contains("rules2"),
            Standing = MemberStanding.Read(state).With(disk),
            IsFirst = words.Contains("first"),
            IsStopping = words.Contains("stopping"),
            Generation = state.Generation.Value,
        };
    }

    public byte[] Encode()
    {
        var first = IsFirst ? " first"u8 : [];
        var stopping = IsStopping ? " stopping"u8 : [];
        var rules = HasCurrentRules ? " rules2"u8 : [];
        return [.. MemberDisk.Encode(Disk), .. first, .. stopping, .. rules];
    }
}
