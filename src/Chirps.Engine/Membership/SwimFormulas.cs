namespace Chirps.Engine.Membership;

/// <summary>How limits grow with the cluster. n is the number of alive and suspect members, including this node.</summary>
internal static class SwimFormulas
{
    /// <summary>Returns how often each update is sent: <c>multiplier * ceil(log10(n+1))</c> (memberlist).</summary>
    public static int Transmissions(SwimSettings settings, int members) =>
        settings.RetransmitMultiplier * Math.Max(1, (int)Math.Ceiling(Math.Log10(members + 1)));

    /// <summary>Returns how many members a gossip round reaches: one more for each factor of ten from 100 members on, so that the number of rounds to reach all grows more slowly.</summary>
    public static int Fanout(SwimSettings settings, int members) =>
        settings.GossipFanout + Math.Max(0, (int)Math.Log10(Math.Max(1, members)) - 1);

    /// <summary>Returns the shortest suspicion: <c>multiplier * max(1, log10 n) * Period</c>, but at least the configured minimum.</summary>
    /// <remarks>The period is the configured one, not stretched by local health (memberlist).</remarks>
    public static TimeSpan SuspicionMin(SwimSettings settings, int members)
    {
        var scaled = settings.Period * (settings.SuspicionMultiplier * Math.Max(1, Math.Log10(Math.Max(1, members))));
        return scaled > settings.SuspicionMin ? scaled : settings.SuspicionMin;
    }

    /// <summary>Returns the longest suspicion.</summary>
    public static TimeSpan SuspicionMax(SwimSettings settings, int members) =>
        SuspicionMin(settings, members) * settings.SuspicionMaxMultiplier;

    /// <summary>Returns K, or zero when fewer members than that could confirm.</summary>
    /// <remarks>
    /// memberlist counts every member it has not reaped. After losing most of a small cluster, the survivors then wait for
    /// confirmations that cannot come. Only alive members count here.
    /// </remarks>
    /// <param name="settings">The settings.</param>
    /// <param name="confirmers">The number of alive members without this node and the suspect.</param>
    public static int Confirmations(SwimSettings settings, int confirmers) =>
        confirmers < settings.SuspicionConfirmations ? 0 : settings.SuspicionConfirmations;

    /// <summary>Returns the time between two table exchanges, which is longer in larger clusters (memberlist's push/pull scale).</summary>
    public static TimeSpan AntiEntropyInterval(SwimSettings settings, int members) =>
        settings.AntiEntropyInterval * (members <= 32 ? 1 : (int)Math.Ceiling(Math.Log2(members) - 5) + 1);
}
