using System.Collections.Concurrent;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>The consumer groups that the client has joined and not left. At the server, a membership ends with its session. Thread-safe.</summary>
internal sealed class GroupMemberships
{
    private readonly ConcurrentDictionary<GroupTarget, WireSession> _joinedIn = new();

    /// <summary>Records that the client has joined a group.</summary>
    public void Add(GroupTarget group, WireSession session) => _joinedIn[group] = session;

    /// <summary>Records that the client has joined a group again, unless it has left the group in the meantime.</summary>
    public void Renew(GroupTarget group, WireSession session)
    {
        if (_joinedIn.TryGetValue(group, out var former))
        {
            _joinedIn.TryUpdate(group, session, former);
        }
    }

    /// <summary>Gives up a group if the refusal of a join says that it no longer exists. After other refusals, the next request of the member joins again.</summary>
    public void RemoveIfDeleted(GroupTarget group, IggyStatus refusal)
    {
        if (RetryPolicy.IsMissing(refusal) || refusal is IggyStatus.GroupNotFound or IggyStatus.GroupNameNotFound)
        {
            Remove(group);
        }
    }

    /// <summary>Records that the client has left a group.</summary>
    public void Remove(GroupTarget group) => _joinedIn.TryRemove(group, out _);

    /// <summary>Whether the client wants to be a member of a group.</summary>
    public bool Contains(GroupTarget group) => _joinedIn.ContainsKey(group);

    /// <summary>Whether the client must join a group again to be a member in a session.</summary>
    public bool IsMissing(GroupTarget group, WireSession session) => _joinedIn.TryGetValue(group, out var joined) && joined != session;

    /// <summary>Returns the groups that the client must join again in a session.</summary>
    public GroupTarget[] MissingIn(WireSession session) => [.. _joinedIn.Where(one => one.Value != session).Select(static one => one.Key)];

    /// <summary>Whether a session is a member of any group.</summary>
    public bool AnyIn(WireSession session) => _joinedIn.Any(one => one.Value == session);
}
