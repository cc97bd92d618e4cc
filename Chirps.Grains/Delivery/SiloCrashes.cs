using Chirps.Channels.Groups;

namespace Chirps.Grains.Delivery;

/// <summary>Counts the other silos that have died, one after another, during the attempts to deliver one message. Does no I/O.</summary>
internal sealed class SiloCrashes
{
    /// <summary>One death can fail several attempts.</summary>
    private readonly HashSet<SiloAddress> _dead = [];

    public int Count { get; private set; }

    /// <summary>Whether the message must be given up, so that it does not end every silo in which its grain is activated.</summary>
    public bool AreTooMany => Count > OwnedPartition.CrashesMax;

    /// <summary>Takes the failure of an attempt, and the silos after it.</summary>
    public void Add(Exception failure, ClusterMembershipSnapshot silos)
    {
        if (failure is SiloUnavailableException)
        {
            var known = _dead.Count;
            _dead.UnionWith(silos.Members.Values.Where(static silo => silo.Status == SiloStatus.Dead).Select(static silo => silo.SiloAddress));
            Count += _dead.Count > known ? 1 : 0;
        }
        else if (failure is not (OrleansException or TimeoutException))
        {
            Count = 0; // the handler has answered
        }
    }
}
