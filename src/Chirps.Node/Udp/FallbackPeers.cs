using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Node.Udp;

/// <summary>The members that also get membership over their connection, because plain datagrams may not reach them. Thread-safe.</summary>
internal sealed class FallbackPeers
{
    /// <summary>How long the fallback is used before datagrams alone are tried again. A path that loses every datagram then costs one suspicion each time.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<MemberId, MeshInstant> _until = new();

    /// <summary>Starts the fallback for a member, for a limited time.</summary>
    public void Open(MeshInstant now, MemberId member)
    {
        if (!_until.ContainsKey(member))
        {
            // A member that is gone is not looked up again.
            foreach (var expired in _until.Where(entry => entry.Value <= now))
            {
                _until.TryRemove(expired);
            }
        }

        _until[member] = now + Lifetime;
    }

    /// <summary>Returns whether the fallback is used for a member.</summary>
    public bool IsOpen(MeshInstant now, MemberId member)
    {
        if (_until.IsEmpty || !_until.TryGetValue(member, out var until))
        {
            return false;
        }

        return now < until || !_until.TryRemove(new KeyValuePair<MemberId, MeshInstant>(member, until));
    }
}
