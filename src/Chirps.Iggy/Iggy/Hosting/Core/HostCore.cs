using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>All decisions of one process about hosting the store. Pure: <see cref="Next"/> takes a <see cref="HostSituation"/>, and returns a <see cref="HostStep"/>. Not thread-safe.</summary>
/// <remarks>
/// Before each step, publish <see cref="Offer"/> and <see cref="IsFirst"/>. <see cref="HostVacancy"/> decides when the mesh needs a store, <see cref="HostPlacement"/> where it
/// belongs, and <see cref="HostElection"/> which of two remains. The diagram of the states is in <c>docs/contributors/architecture.md</c>.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="hasSeeds">Whether it has seeds. Without them, it begins a mesh.</param>
/// <param name="isVacant">Whether it is already known that no other member hosts.</param>
/// <param name="forgetAfter">How long the mesh remembers a member that is away.</param>
internal sealed class HostCore(MemberId self, bool hasSeeds, bool isVacant, TimeSpan forgetAfter)
{
    public static readonly TimeSpan ShortPause = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan LongPause = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan _joinPause = TimeSpan.FromMilliseconds(50);

    /// <summary>An offer without an address. It keeps other members from creating a store while this node has one that is not open.</summary>
    private readonly AnnouncedServer _closedStore = new(self, "", 0) { IsAnnounced = false };

    private readonly HostPlacement _placement = new();
    private readonly HashSet<MemberId> _rivals = []; // those that were reported
    private readonly Dictionary<(MemberId Host, string Address), MeshInstant> _unreachedAt = [];

    private Standby? _standby;
    private MoveRequest? _request; // the last one that was seen
    private HostingRecord _record = new();
    private HostElection _election = new();
    private StoreOrigin _origin;
    private bool _hasServed;
    private ulong? _receivedRank;
    private ulong _lowestRank = ulong.MaxValue;
    private bool _isDesignated; // whether to announce the server without waiting for the members
    private bool _takesOver;

    public HostState State { get; private set; }

    /// <summary>The server that this node publishes; <see langword="null"/> for none.</summary>
    public AnnouncedServer? Offer { get; private set; }

    /// <summary>Whether the other members may use this node's server.</summary>
    public bool IsAnnounced => Offer is { IsAnnounced: true } && State != HostState.Starting;

    /// <inheritdoc cref="HostCandidate.IsFirst"/>
    public bool IsFirst { get; private set; }

    /// <summary>Whether this node creates the store if the mesh has none.</summary>
    public bool Creates { get; private set; }

    /// <summary>Whether this node may send its messages to the server of another one.</summary>
    public bool UsesOthers => State is HostState.Standby or HostState.Superseded or HostState.Failed;

    /// <summary>The host that has received this node's messages, while it stands by.</summary>
    public MemberId Awaited => State == HostState.Standby ? _standby!.Record.Host : default;

    /// <summary>The member to which the store moves, or is about to; the default value for none.</summary>
    public MemberId MoveTarget { get; private set; }

    /// <summary>Decides what to do. Call it only when the previous step has ended.</summary>
    public HostStep Next(HostSituation situation)
    {
        _lowestRank = situation.Others.Servers.Select(static server => server.Since).OfType<ulong>().Where(HostRanking.IsOfTakeOver).Append(_lowestRank).Min();
        return State switch
        {
            HostState.Superseded when situation.IsSuperseded => new HostStep.Wait(ShortPause),
            HostState.Starting or HostState.Superseded or HostState.Failed => Begin(situation),
            HostState.Standby => StandBy(situation),
            HostState.Received => situation.Others.HasServerOn(_request!.Host) ? new HostStep.Wait(ShortPause) : Open(situation),
            HostState.Serving => Serve(situation),
            _ => throw new InvalidOperationException($"The step of the state {State} has not ended."),
        };
    }

    /// <summary>Whether a stopping node should wait: a store is on its way to it, or another member can take the one that must not stay here.</summary>
    public bool HasPendingMove(HostCandidate own, MeshHosting others)
        => !UsesOthers && (State == HostState.Receiving || !MoveTarget.IsDefault || HostPlacement.Targets(own, _origin, others).Any());

    /// <summary>An operator moves the store. The server must be announced, and no move may be running.</summary>
    public void Move(MemberId target) => MoveTarget = target;

    /// <summary>An operator makes this node the host.</summary>
    public void TakeOver() => _takesOver = true;

    public void EndReceiving(bool isInstalled)
    {
        if (isInstalled)
        {
            (State, _isDesignated, _origin) = (HostState.Received, true, _request!.IsAutomatic ? StoreOrigin.Placed : StoreOrigin.Pinned);
        }
        else
        {
            (State, Offer) = (HostState.Standby, null);
        }
    }

    /// <summary>The server runs.</summary>
    /// <param name="store">The <see cref="AnnouncedServer.Store"/>.</param>
    /// <param name="address">Its address.</param>
    /// <param name="disk">The disk of the store.</param>
    public void Opened(ulong store, string address, DiskKind disk)
    {
        // If a damaged record was that of a move, the copy at its target has the rank of the store, and must win.
        var rank = _record.Damage is null ? _record.Rank ?? store : store + 1;
        Offer = new AnnouncedServer(self, address, rank) { Store = store, IsAnnounced = false, Disk = disk, HasCurrentRules = true };
        (State, _election, _hasServed) = (HostState.Serving, new HostElection(), true);
    }

    /// <summary>The store of a move belongs to its target now.</summary>
    public void GiveUp() => Offer = null;

    /// <summary>The winner of the election did not take the messages. It is passed over for a while.</summary>
    public void Unreached(AnnouncedServer winner, MeshInstant now) => _unreachedAt[(winner.Host, winner.Address)] = now;

    /// <summary>A move or a handover has ended. The record on the disk says whether it has succeeded.</summary>
    /// <param name="isStopped">Whether the server was stopped for it.</param>
    public void EndTransfer(bool isStopped)
    {
        // A move that an operator has asked for during a failed handover is still due.
        if (State == HostState.Sending || isStopped)
        {
            MoveTarget = default;
        }

        State = isStopped ? HostState.Starting : HostState.Serving;
    }

    /// <summary>A step has failed, and the server is stopped.</summary>
    public void Fail(bool hasStore) => (State, Offer, MoveTarget) = (HostState.Failed, hasStore ? _closedStore : null, default);

    private HostStep Begin(HostSituation situation)
    {
        var (hasStore, record, isMoveUnconfirmed) = situation.Disk;

        // Only such a node creates a store without a pause, in which it would learn that its members have a configured one.
        var isFounder = !hasSeeds && !situation.HasSigner;
        if (isFounder && !hasStore && situation.IsJoining)
        {
            return new HostStep.Wait(_joinPause);
        }

        // Not beside a store on a temporary disk, which moves here with the progress of its readers.
        var hasOtherStore = situation.Others.Configured is not null || situation.Others.Servers.Any(static server => server.Disk == DiskKind.Temporary);
        var beginsMesh = isFounder && situation.Self.Disk == DiskKind.Lasting && !hasOtherStore;
        if (record.Host.IsDefault && (hasStore || (beginsMesh && record.Damage is null)))
        {
            return Open(situation);
        }

        // After a start, a node with seeds does not know yet which members there were.
        var untilOwnStore = hasSeeds && !_hasServed ? forgetAfter : HostElection.Timeout;
        var untilNewStore = isVacant || isFounder ? TimeSpan.Zero : HostElection.Timeout;
        _standby = new Standby(hasStore, record, new HostVacancy(record, hasStore ? untilOwnStore : untilNewStore, isMoveUnconfirmed));
        (State, Offer, _origin) = (HostState.Standby, null, StoreOrigin.Own);
        return StandBy(situation);
    }

    private HostStep StandBy(HostSituation situation)
    {
        var (standby, others) = (_standby!, situation.Others);
        // A node whose store was moved away never starts an empty one by itself.
        var hasNeverHosted = standby is { HasStore: false, Record: { Host.IsDefault: true, Damage: null } };
        var mayCreate = hasNeverHosted && others is { Servers: [], Configured: null } && !situation.AwaitsSigner;
        IsFirst = mayCreate && (!hasSeeds || situation.IsFirstSeed());
        Creates = mayCreate && HostPlacement.Creates(situation.Self with { IsFirst = IsFirst }, others);
        var isDue = standby.Vacancy.ShouldHost(situation.Now, others, situation.HostStatusOf, mayHost: standby.HasStore || Creates);
        if (isDue || _takesOver)
        {
            // Before a request, because a store that arrives replaces this one, whose messages may be nowhere else.
            _origin = Creates && !_takesOver ? StoreOrigin.Placed : StoreOrigin.Own;
            return Open(situation);
        }

        if (situation.Request is not { } request || request == _request || situation.Self.IsStopping)
        {
            return new HostStep.Wait(others.Servers.Count == 0 ? ShortPause : LongPause);
        }

        // The offer covers the time between the withdrawal of the host and the start of this server.
        (State, Offer, _request) = (HostState.Receiving, _closedStore, request);
        _receivedRank = others.Servers.FirstOrDefault(server => server.Host == request.Host)?.Since;
        return new HostStep.Receive(request.Host);
    }

    private HostStep Open(HostSituation situation)
    {
        if (situation.IsSuperseded)
        {
            (State, Offer) = (HostState.Superseded, null);
            return new HostStep.Wait(ShortPause);
        }

        var (hasStore, former, _) = situation.Disk;
        _record = hasStore ? former with { Host = default, Store = 0 } : new HostingRecord();
        if (State == HostState.Received && _receivedRank is { } rank && HostRanking.IsOfTakeOver(rank))
        {
            // The take-over stays in force wherever its store goes.
            _record = new HostingRecord(rank);
        }

        (State, Offer) = (HostState.Opening, _closedStore);
        return new HostStep.Open(former, _record);
    }

    private HostStep Serve(HostSituation situation)
    {
        var own = Offer!;
        if (_takesOver)
        {
            own = own with { Since = HostRanking.OfTakeOver(situation.Time, Math.Min(_lowestRank, own.Since!.Value)) };
            (_takesOver, _isDesignated) = (false, true);
        }

        var rank = _election.Decide(situation.Now, own, situation.Others, server => Answers(server, situation.Now), situation.AwaitedStatusOf);
        Offer = own = own with { Since = rank };
        if (rank != (_record.Rank ?? own.Store))
        {
            return new HostStep.Remember(_record = new HostingRecord(rank));
        }

        var isDesignated = _isDesignated;
        _isDesignated = false;
        if (situation.IsSuperseded)
        {
            EndTransfer(isStopped: true);
            return new HostStep.Close();
        }

        if (_election.Winner is { } winner)
        {
            State = HostState.Yielding;
            var yielded = new HostingRecord(Math.Max((winner.Since ?? 0) + 1, rank), winner.Host, winner.Store);
            return new HostStep.Yield(own, winner, HostRanking.ExplainWinner(winner, own), yielded);
        }

        // Members must learn of the server before it can ask them to take the store.
        var wasAnnounced = own.IsAnnounced;
        Offer = own = own with { IsAnnounced = own.IsAnnounced || isDesignated || _election.Role == HostRole.ServesMesh };
        var isAutomatic = MoveTarget.IsDefault;
        if (isAutomatic && wasAnnounced)
        {
            MoveTarget = _placement.Ask(situation, _origin);
        }

        if (!MoveTarget.IsDefault)
        {
            State = HostState.Sending;
            return new HostStep.Send(MoveTarget, isAutomatic, new HostingRecord(rank + 1, MoveTarget, own.Store));
        }

        return new HostStep.Wait(own.IsAnnounced == wasAnnounced ? ShortPause : TimeSpan.Zero)
        {
            Rivals = NewRivals(own, situation),
            IsStranded = _placement.IsStranded(situation, _origin),
        };
    }

    private (MemberId, string)[] NewRivals(AnnouncedServer own, HostSituation situation)
    {
        var servers = situation.Others.Servers;
        _rivals.IntersectWith(servers.Select(static server => server.Host));
        var rivals = servers.Where(server => own.IsAnnounced && !_election.IsChallenged && server.IsOpen && _rivals.Add(server.Host));
        return [.. rivals.Select(rival => (rival.Host, HostRanking.ExplainLoser(rival, own, Answers(rival, situation.Now))))];
    }

    private bool Answers(AnnouncedServer server, MeshInstant now)
    {
        foreach (var (due, _) in _unreachedAt.Where(one => now - one.Value >= LongPause).ToArray())
        {
            _unreachedAt.Remove(due);
        }

        return !_unreachedAt.ContainsKey((server.Host, server.Address));
    }

    /// <summary>The disk as it was when the node began to stand by.</summary>
    private sealed record Standby(bool HasStore, HostingRecord Record, HostVacancy Vacancy);
}
