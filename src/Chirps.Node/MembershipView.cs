using Chirps.Engine.Membership;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>The members at one moment. Immutable.</summary>
public sealed class MembershipView
{
    private readonly Dictionary<MemberId, Member> _byId;
    private readonly DateTimeOffset _clockOrigin; // the wall clock at instant zero

    internal MembershipView(Member self, IReadOnlyList<Member> members, ulong version, DateTimeOffset clockOrigin)
    {
        Self = self;
        Members = members;
        Version = version;
        _byId = members.ToDictionary(static member => member.Id);
        _clockOrigin = clockOrigin;
    }

    /// <summary>This node.</summary>
    public Member Self { get; }

    /// <summary>All members, this node included, in the order they joined.</summary>
    public IReadOnlyList<Member> Members { get; }

    /// <summary>The version of the last change in this snapshot.</summary>
    public ulong Version { get; }

    /// <summary>Finds a member by its id.</summary>
    public bool TryGet(MemberId id, out Member member) => _byId.TryGetValue(id, out member!);

    /// <summary>Returns whether key-values belong to the current process of a live or suspect member.</summary>
    internal bool IsLive(NodeStateView state) => TryGet(state.Owner, out var member) && member.IsPresent && member.Generation == state.Generation;

    /// <summary>Returns the number of members with a status.</summary>
    public int Count(MemberStatus status) => Members.Count(member => member.Status == status);

    /// <summary>Returns since when a member has had its status, on this node's wall clock.</summary>
    public DateTimeOffset Since(Member member) => _clockOrigin + (member.Since - Engine.Time.MeshInstant.Zero);
}
