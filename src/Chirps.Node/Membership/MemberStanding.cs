using System.Text;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>How fit a member is to host the store or to vote. A higher one is preferred.</summary>
internal enum Standing
{
    /// <summary>Its application has not started, and may never do so.</summary>
    Starting,

    Started,

    /// <summary>Its disk lasts, and it has shown that it stays.</summary>
    Qualified,
}

/// <summary>What speaks against giving a member duties. It announces that in one key-value, which it deletes when nothing does. Nodes of version 0.5 and older have none.</summary>
/// <param name="IsNew">Whether it has not shown yet that it stays. A lasting disk does not prove that: a maintenance job may have one.</param>
/// <param name="IsStarting">Whether its application has not started.</param>
internal readonly record struct MemberStanding(bool IsNew, bool IsStarting)
{
    /// <summary>The key. It is written before those of the disk and of extensions. Its value has the words <c>new</c> and <c>starting</c>, if they apply.</summary>
    public const string Key = "chirps/standing";

    public static MemberStanding Read(NodeStateView? state)
    {
        var words = state?.Find(Key) is { } entry ? Encoding.UTF8.GetString(entry.Value.Span).Split(' ') : [];
        return new MemberStanding(words.Contains("new"), words.Contains("starting"));
    }

    /// <summary>Returns the standing for a duty that is on a disk; <see langword="null"/> if that is unknown.</summary>
    public Standing With(DiskKind? disk) => this switch
    {
        { IsNew: false } when disk == DiskKind.Lasting => Standing.Qualified,
        { IsStarting: true } => Standing.Starting,
        _ => Standing.Started,
    };

    public byte[] Encode()
    {
        var isNew = IsNew ? "new" : "";
        var isStarting = IsStarting ? "starting" : "";
        return Encoding.UTF8.GetBytes($"{isNew} {isStarting}".Trim());
    }
}
