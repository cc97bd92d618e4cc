using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>The last accusations against one member. Bounded: the oldest is dropped first, and each has at most K confirmations.</summary>
internal sealed class AccusationLog
{
    /// <summary>The number of accusations kept.</summary>
    public const int Capacity = 8;

    private readonly List<Accusation> _entries = [];

    /// <summary>The accusations, oldest first, as a copy.</summary>
    public IReadOnlyList<Accusation> Entries => [.. _entries];

    private Accusation? Open => _entries.Count > 0 && _entries[^1].Outcome == AccusationOutcome.Open ? _entries[^1] : null;

    /// <summary>Adds a new suspicion. An open one ends as refuted, because the new one is about a later incarnation.</summary>
    public void Begin(MeshInstant now, FactKey key, MemberId? accuser)
    {
        End(now, AccusationOutcome.Refuted, null);
        if (_entries.Count == Capacity)
        {
            _entries.RemoveAt(0);
        }

        _entries.Add(new Accusation(key.Generation, key.Incarnation, accuser, now, [], [], AccusationOutcome.Open, null, null));
    }

    /// <summary>Records the answers of the helpers in this node's own probe.</summary>
    public void SetHelpers(IReadOnlyList<HelperAnswer> helpers)
    {
        if (Open is { Helpers.Count: 0 } open)
        {
            _entries[^1] = open with { Helpers = helpers };
        }
    }

    /// <summary>Records a further accuser.</summary>
    public void Confirm(MeshInstant now, MemberId by, bool isWitness)
    {
        if (Open is { } open)
        {
            _entries[^1] = open with { Confirmations = [.. open.Confirmations, new Confirmation(by, now, isWitness)] };
        }
    }

    /// <summary>Records a death: ends the open accusation, or adds one that had no suspicion.</summary>
    public void EndOrAdd(MeshInstant now, FactKey key, AccusationOutcome outcome, MemberId? by)
    {
        if (Open is null)
        {
            Begin(now, key, by);
        }

        End(now, outcome, by);
    }

    /// <summary>Records how the open accusation ended, if there is one.</summary>
    public void End(MeshInstant now, AccusationOutcome outcome, MemberId? by)
    {
        if (Open is { } open)
        {
            _entries[^1] = open with { Outcome = outcome, EndedAt = now, EndedBy = by };
        }
    }
}
