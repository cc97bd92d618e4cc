using System.Diagnostics.CodeAnalysis;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Process identity: restarts, clocks that were set back, and two processes with one identity.</content>
public sealed partial class SwimEngine
{
    private const int ConflictsMax = 64;

    /// <summary>Once another member reports this process dead, it counts as excluded after this many periods in which no member probes it or answers its probes.</summary>
    private const int ExclusionPeriods = 20;

    /// <summary>The highest generation accepted from other members. Carriers send 48 bits, so enough values are left for a process to take the next ones.</summary>
    private const ulong TakenGenerationMax = (1UL << 48) - (1UL << 32);

    /// <summary>How often the pause between two new generations doubles: up to three quarters of an hour.</summary>
    private const int PauseDoublingsMax = 8;

    /// <summary>
    /// The shortest time between two new generations. Each looks like a restart to other members, so a peer must not be able to force them
    /// faster. The pause doubles each time, because more than one is only needed if a peer sends false facts.
    /// </summary>
    private static readonly TimeSpan _generationPause = TimeSpan.FromSeconds(10);

    /// <summary>A leave reported by other members counts for this many times the leave timeout: by then the member must have stopped.</summary>
    private const int LeaveRetentionFactor = 10;

    /// <summary>How long a joining node waits for answers of the members that its seed named.</summary>
    private static readonly TimeSpan _introductionTime = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _conflictPause = TimeSpan.FromSeconds(10);

    private Exclusion? _exclusion;
    private MeshInstant? _generationTaken;

    /// <summary>Takes the oldest identity conflict: the same name and generation with another credential or address.</summary>
    /// <remarks>At most one for each member in ten seconds. The oldest are overwritten when they are not taken.</remarks>
    /// <param name="conflict">The conflict.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueConflict([NotNullWhen(true)] out IdentityConflict? conflict) => _conflicts.TryTake(out conflict!);

    /// <summary>The first member found to run 0.1.0, which accepts any fact about other members; the default value while there is none.</summary>
    public MemberId OlderMember { get; private set; }

    /// <summary>Returns why other members reject this process although it is running: they consider it dead, or another process of its name alive.</summary>
    /// <param name="now">The current instant.</param>
    /// <returns>The fact they hold; <see langword="null"/> while any member probes this process or hears its refutation, or there are no others.</returns>
    public Exclusion? ExclusionAt(MeshInstant now) =>
        _exclusion is { } exclusion && _members.PresentCount > 1 && now - exclusion.Since >= _settings.Period * ExclusionPeriods ? exclusion : null;

    /// <summary>
    /// Reports a process that the carrier refused because a later one of its name is known. The engine informs it about the
    /// later one, at most once per period, so that it can take the generation after it.
    /// </summary>
    /// <param name="now">The current instant.</param>
    /// <param name="sender">The hash of its name; an unknown one is ignored.</param>
    /// <param name="address">Its address.</param>
    public void FormerProcessHeard(MeshInstant now, ulong sender, MemberAddress address)
    {
        now = BeginInput(now);
        if (_members.Find(sender) is { } record && record != _self)
        {
            AnswerWith(now, record, new Peer(null, record.Id, address));
        }
    }

    /// <summary>Records that another member considers this process dead, or knows a later one of its name. It counts only if no member probes this process any longer.</summary>
    private void RecordExclusion(MeshInstant now, scoped in WireFact fact)
    {
        if (fact.Key.Rank >= MemberStatus.Dead || fact.Key.Generation > _self.Key.Generation)
        {
            _exclusion = new Exclusion(fact.Key, fact.Address, _exclusion?.Since ?? now);
        }
    }

    /// <summary>Handles the news of a later process of this name. If that one is no longer running, this process takes the generation after it.</summary>
    /// <remarks>
    /// So a clock that was set back, a lost disk or a forged rumor costs a round of gossip, not the tombstone time. A process at this node's own address must be an earlier one.
    /// One at another address is a conflict: two processes that take turns as the newest would never stop.
    /// </remarks>
    private void OnLaterGenerationOfSelf(MeshInstant now, scoped in WireFact fact, Peer source)
    {
        RecordExclusion(now, fact);
        if (fact.Key.Rank <= MemberStatus.Suspect && fact.Address != _self.Address)
        {
            RaiseConflict(now, _self, fact.Key.Generation, held: fact.Address, claimed: _self.Address);
            return;
        }

        var pause = _generationPause * (1 << (int)Math.Clamp(_counters.GenerationsTaken - 1, 0, PauseDoublingsMax));
        if (IsLeaving || (_generationTaken is { } last && now - last < pause))
        {
            _counters.MergesStale++;
            return;
        }

        // Higher than the generation in the fact, not only than this node's own: other members hold that one and ignore everything below it.
        _generationTaken = now;
        var next = new Generation(fact.Key.Generation.Value + 1);
        _members.Change(_self, new FactKey(next, default, MemberStatus.Alive), _self.Address, now);
        _headerIncarnation = default;
        _state.RenameOwn(now, next);
        _counters.GenerationsTaken++;
        Enqueue(_self);
        Send(Head(MessageKind.Gossip, 0), source, urgent: false, _self);
        GossipToSome(now, except: source.Record);
    }

    /// <summary>Asks a member which process is running. The known process acknowledges the ping; any other denies it and sends its own fact.</summary>
    private void AskWhichProcessRuns(MeshInstant now, MemberRecord record, MemberAddress address)
    {
        if (record.Trust.LastAsked is { } last && now - last < _settings.GossipInterval)
        {
            return;
        }

        record.Trust.LastAsked = now;
        _counters.HearsayAsked++;
        Ping(new Peer(record, record.Id, address), record.NameUtf8, record.Key.Generation, ++_sequence);
    }

    /// <summary>Returns the leave of this process that other members reported shortly before, if any.</summary>
    private FactKey? ReportedLeaveOf(MeshInstant now, MemberRecord record, FactKey end) =>
        record.Trust.ReportedLeave is { } told && told.Key.Generation == end.Generation && told.Key.Incarnation >= end.Incarnation
        && now - told.At < _settings.LeaveTimeout * LeaveRetentionFactor
            ? told.Key
            : null;

    /// <summary>Refuses a datagram of a known process that proves a different credential than before.</summary>
    private DropReason? ConflictOf(MeshInstant now, scoped in SwimMessage message, PeerSource from)
    {
        if (from.CredentialHash == 0 || _members.Find(message.SenderName) is not { } record || record.Key.Generation != message.SenderGeneration)
        {
            return null;
        }

        if (record.Trust.CredentialHash == 0)
        {
            record.Trust.CredentialHash = from.CredentialHash;
        }
        else if (record.Trust.CredentialHash != from.CredentialHash)
        {
            RaiseConflict(now, record, message.SenderGeneration, record.Address, from.Address);
            return DropReason.IdentityConflict;
        }

        return null;
    }

    private void RaiseConflict(MeshInstant now, MemberRecord record, Generation generation, MemberAddress held, MemberAddress claimed)
    {
        _counters.IdentityConflicts++;
        if (record.Trust.LastConflict is not { } last || now - last >= _conflictPause)
        {
            record.Trust.LastConflict = now;
            _conflicts.Add(new IdentityConflict(record.Id, generation, held, claimed, now));
        }
    }
}
