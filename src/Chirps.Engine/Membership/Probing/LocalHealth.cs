namespace Chirps.Engine.Membership;

/// <summary>Lifeguard's local health multiplier: how much this node distrusts its own view of the other members.</summary>
/// <remarks>
/// Lifeguard paper, "self-awareness", with memberlist's bookkeeping. Zero is healthy. A node that gets no answers may itself
/// be the slow one, so it probes more slowly and waits longer.
/// </remarks>
/// <param name="saturation">S: the score stays in [0, S-1].</param>
internal sealed class LocalHealth(int saturation)
{
    // Separate from the score, which slows probes down: this one doubles the time until a death is declared. It does not count
    // a failed probe without helpers. Otherwise the detection of a crash in a mesh of two would take twice as long.
    private int _selfSuspicion;

    // Points for periods without any answer. Separate from the others, because they expire as soon as this node receives anything.
    private int _silence;

    private int _score;
    private bool _hasReceived;

    /// <summary>The score, 0 to S-1.</summary>
    public int Score => Math.Min(_score + _silence, saturation - 1);

    /// <summary>
    /// Whether there is fresh evidence against this node itself: helpers that did not even send a nack, a rumor it had to refute, or a
    /// late timer. A member that does not answer while no helper could be asked is not such evidence.
    /// </summary>
    public bool SuspectsSelf => _selfSuspicion + _silence > 0;

    /// <summary>Returns a duration scaled by the current health: multiplied by score + 1.</summary>
    public TimeSpan Scale(TimeSpan duration) => duration * (Score + 1);

    /// <summary>Records a probe that was answered, directly or through a helper.</summary>
    public void ProbeSucceeded()
    {
        Add(-1);
        AddSelfSuspicion(-1);
    }

    /// <summary>Starts a period. Datagrams received earlier do not count for it.</summary>
    public void BeginPeriod() => _hasReceived = false;

    /// <summary>Ends a period in which one or more probes were not answered.</summary>
    /// <param name="helpers">The number of helpers that were asked to probe the same member.</param>
    /// <remarks>
    /// One nack proves that this node receives datagrams, and so does anything else that arrives. Silent helpers are then not
    /// evidence against it: when several members crash at once, some of the helpers are among them.
    /// </remarks>
    public void ProbesFailed(int helpers)
    {
        if (_hasReceived)
        {
            return;
        }

        _silence = Math.Min(_silence + helpers, saturation - 1);
        Add(helpers == 0 ? 1 : 0);
    }

    /// <summary>Records a datagram from another member.</summary>
    /// <returns>Whether it ended a silence that had counted against this node. It proves that this node can receive.</returns>
    public bool RecordDatagram()
    {
        var wasSilent = _silence > 0;
        _hasReceived = true;
        _silence = 0;
        return wasSilent;
    }

    /// <summary>Records that this node had to refute a rumor about itself, so other members did not hear from it in time.</summary>
    public void Refuted()
    {
        Add(1);
        AddSelfSuspicion(1);
    }

    /// <summary>Records that the process itself was slow: a late timer, a pause, or a starved thread pool (Orleans counts the same).</summary>
    /// <param name="points">The severity.</param>
    public void RuntimeSlow(int points)
    {
        Add(points);
        AddSelfSuspicion(points);
    }

    private void AddSelfSuspicion(int change) => _selfSuspicion = Math.Clamp(_selfSuspicion + change, 0, saturation - 1);

    private void Add(int change) => _score = Math.Clamp(_score + change, 0, saturation - 1);
}
