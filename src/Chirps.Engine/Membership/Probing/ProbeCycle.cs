using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>One probe: a direct ping, then indirect probes by helpers, then the verdict at the end of the period.</summary>
/// <remarks>SWIM paper, section 3.1, with Lifeguard's nacks. Answers with an earlier sequence number do not match.</remarks>
/// <param name="helpersMax">k, the maximum number of helpers.</param>
internal sealed class ProbeCycle(int helpersMax)
{
    private readonly MemberRecord?[] _helpers = new MemberRecord?[helpersMax];
    private readonly bool[] _nacked = new bool[helpersMax];
    private MeshInstant _start;

    /// <summary>The member being probed; <see langword="null"/> when no probe is running.</summary>
    public MemberRecord? Target { get; private set; }

    /// <summary>The fact about the target when the probe began. A suspicion will be about that incarnation.</summary>
    public FactKey KeyAtStart { get; private set; }

    /// <summary>The sequence number that answers must repeat.</summary>
    public uint Sequence { get; private set; }

    /// <summary>Whether helpers have been asked.</summary>
    public bool IsIndirect { get; private set; }

    /// <summary>The number of helpers asked.</summary>
    public int HelperCount { get; private set; }

    /// <summary>The number of helpers that sent a nack.</summary>
    public int NackCount { get; private set; }

    /// <summary>When the probe began.</summary>
    public MeshInstant Start => _start;

    /// <summary>When the target was last pinged.</summary>
    public MeshInstant LastPing { get; set; }

    /// <summary>Begins a probe and discards an earlier one.</summary>
    public void Begin(MeshInstant now, MemberRecord target, uint sequence)
    {
        Target = target;
        KeyAtStart = target.Key;
        Sequence = sequence;
        IsIndirect = false;
        HelperCount = 0;
        NackCount = 0;
        _start = now;
        LastPing = now;
    }

    /// <summary>Marks that the direct ack did not arrive in time.</summary>
    public void BecomeIndirect() => IsIndirect = true;

    /// <summary>Adds a helper.</summary>
    public void AddHelper(MemberRecord helper)
    {
        _helpers[HelperCount] = helper;
        _nacked[HelperCount++] = false;
    }

    /// <summary>Whether an ack with the right sequence number ends the probe: it must come from the probed process or a helper.</summary>
    /// <remarks>A later process of the same name proves nothing about the one that is probed.</remarks>
    public bool IsAnsweredBy(MemberRecord sender, Generation generation) =>
        sender == Target ? generation == KeyAtStart.Generation : IndexOf(sender) >= 0;

    /// <summary>Counts a nack with the right sequence number, once for each helper.</summary>
    /// <returns>Whether it counted.</returns>
    public bool TryNack(MemberRecord sender)
    {
        var helper = IndexOf(sender);
        if (helper < 0 || _nacked[helper])
        {
            return false;
        }

        _nacked[helper] = true;
        NackCount++;
        return true;
    }

    /// <summary>Returns a helper and whether it sent a nack. Valid until the next probe begins.</summary>
    public (MemberRecord Helper, bool Nacked) HelperAt(int index) => (_helpers[index]!, _nacked[index]);

    /// <summary>Ends the probe.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="succeeded">Whether an ack came.</param>
    /// <returns>The report, for metrics.</returns>
    public ProbeReport End(MeshInstant now, bool succeeded)
    {
        var report = new ProbeReport(
            Target?.Id ?? default, succeeded, IsIndirect, succeeded ? now - _start : TimeSpan.Zero, HelperCount, NackCount);
        Target = null;
        return report;
    }

    /// <summary>Discards the probe without a verdict.</summary>
    public void Abandon() => Target = null;

    private int IndexOf(MemberRecord helper) => Array.IndexOf(_helpers, helper, 0, HelperCount);
}
