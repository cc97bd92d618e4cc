using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>Counts the accusations that members have lately refuted. Several show that silence currently proves little, also to a node whose own probes are answered in time.</summary>
internal sealed class RecentRefutations
{
    public const double FactorMax = 4;

    private const double CountMax = 8;

    private static readonly TimeSpan _halfLife = TimeSpan.FromSeconds(6);

    private double _count; // at the last refutation
    private MemberId _lastMember;

    /// <summary>When any member last refuted an accusation.</summary>
    public MeshInstant? Last { get; private set; }

    /// <summary>Records a refutation. A single member that is accused repeatedly is slow itself, and counts once.</summary>
    public void Add(MeshInstant now, MemberId member)
    {
        _count = Math.Min(CountAt(now) + (member == _lastMember ? 0 : 1), CountMax);
        (Last, _lastMember) = (now, member);
    }

    /// <summary>Returns the factor by which to stretch a suspicion.</summary>
    public double FactorAt(MeshInstant now) => Math.Clamp(CountAt(now), 1, FactorMax);

    private double CountAt(MeshInstant now) => Last is { } last ? _count * Math.Pow(0.5, (now - last) / _halfLife) : 0;
}
