namespace Chirps.Engine.Membership;

/// <summary>The probes of one period: usually one, and several when there is evidence against more members.</summary>
/// <remarks>
/// A failing probe takes its whole period. With one probe per period, the survivors of a large crash would need seconds to probe all members that are gone.
/// So a member and its k helpers, if none of them answered, are probed together in the next period.
/// </remarks>
/// <param name="helpersMax">k, the maximum number of helpers for one target.</param>
internal sealed class ProbeRound(int helpersMax)
{
    private readonly ProbeCycle[] _probes = [.. Enumerable.Range(0, helpersMax + 1).Select(_ => new ProbeCycle(helpersMax))];

    /// <summary>All probes, running or not.</summary>
    public ReadOnlySpan<ProbeCycle> Probes => _probes;

    /// <summary>Whether any probe is running.</summary>
    public bool IsRunning => Array.Exists(_probes, static probe => probe.Target is not null);

    /// <summary>The largest number of helpers asked for a target that has not answered.</summary>
    public int HelperCount
    {
        get
        {
            var most = 0;
            foreach (var probe in _probes)
            {
                if (probe.Target is not null && probe.HelperCount > most)
                {
                    most = probe.HelperCount;
                }
            }

            return most;
        }
    }

    /// <summary>Whether a member is being probed.</summary>
    public bool Includes(MemberRecord member)
    {
        foreach (var probe in _probes)
        {
            if (probe.Target == member)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Finds the running probe with a sequence number.</summary>
    public ProbeCycle? Find(uint sequence)
    {
        foreach (var probe in _probes)
        {
            if (probe.Target is not null && probe.Sequence == sequence)
            {
                return probe;
            }
        }

        return null;
    }

    /// <summary>Discards all probes without a verdict.</summary>
    public void Abandon() => Array.ForEach(_probes, static probe => probe.Abandon());
}
