using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>The stream of a <see cref="StoreMove"/>.</summary>
internal sealed class SimulatedMove(SimulatedHost host, MemberId target, MoveRequest request)
{
    public SimulatedHost Host => host;

    public MemberId Target => target;

    public MoveRequest Request => request;

    public SimulatedHost? Receiver { get; set; }

    /// <summary>The store, once the host has given it up.</summary>
    public SimulatedStore? Committed { get; set; }

    public bool IsInstalled { get; set; }

    public bool IsClosed { get; set; }
}

/// <summary>A process of a <see cref="HostWorld"/>. It takes the steps of the real core as <see cref="IggyHost"/> does, and a fault can interrupt each of them at any tick.</summary>
internal sealed class SimulatedHost
{
    private static readonly TimeSpan _shutdownTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(15);

    private readonly HostWorld _world;
    private readonly MeshInstant _applicationStartsAt;
    private Published _own;
    private IEnumerator<bool>? _step; // each item is a tick
    private MeshInstant _wakeAt;
    private MeshInstant? _stoppingSince;
    private MeshInstant _connectedAt;
    private SimulatedMove? _move;
    private (MemberId Host, ulong Store) _used;
    private bool _usesOthers;
    private bool _isServing;

    public SimulatedHost(HostWorld world, SimulatedMachine machine, ulong generation, bool applicationStarts)
    {
        (_world, Machine, _connectedAt) = (world, machine, world.Now);
        _applicationStartsAt = world.Now + (applicationStarts ? world.Random.NextDuration(TimeSpan.FromSeconds(2)) : TimeSpan.FromDays(1));
        _own = new Published(new HostCandidate(machine.Name, machine.Disk) { HasCurrentRules = true, Generation = generation }, new ServerUser(machine.Name, HasPublished: true));
        Core = new HostCore(machine.Name, hasSeeds: true, isVacant: false, HostWorld.ForgetAfter);
        View = new SimulatedView(world, machine.Name);
        Publish();
    }

    public SimulatedMachine Machine { get; }

    public HostCore Core { get; }

    public SimulatedView View { get; }

    public bool IsRunning => Machine.Process == this;

    public bool IsStopping => _stoppingSince is not null;

    public bool HasStarted => _world.Now >= _applicationStartsAt;

    /// <summary>Whether it serves the mesh, and its store stays here.</summary>
    public bool IsAtRest => Core is { State: HostState.Serving, IsAnnounced: true } && !Core.HasPendingMove(_own.Candidate, View.Others);

    /// <summary>The process that stores this one's messages now; <see langword="null"/> if they wait.</summary>
    public SimulatedHost? Server => _usesOthers || _isServing ? Reach(_used.Host) : null;

    public void Stop()
    {
        _world.Record($"{Machine.Name} gets SIGTERM");
        (_stoppingSince, _wakeAt) = (_stoppingSince ?? _world.Now, _world.Now);
    }

    /// <returns>Whether the command was accepted.</returns>
    public bool TakeOver()
    {
        if (Core.IsAnnounced || View.Others.Servers.Any(static server => server.IsAnnounced || !server.IsOpen))
        {
            return false;
        }

        _world.Record($"an operator lets {Machine.Name} take over");
        (_world.MayGoBack, _wakeAt) = (true, _world.Now);
        Core.TakeOver();
        return true;
    }

    public void Move(MemberId target)
    {
        if (Core.IsAnnounced && Core.MoveTarget.IsDefault && target != Machine.Name)
        {
            _world.Record($"an operator moves the store from {Machine.Name} to {target}");
            Core.Move(target);
        }
    }

    public void Act()
    {
        if (View.Refresh())
        {
            _wakeAt = _world.Now;
        }

        Follow();
        Publish();
        if (_step is null && _world.Now >= _wakeAt)
        {
            var before = Core.State;
            _step = Take(Core.Next(Observe())).GetEnumerator();
            _usesOthers |= Core.UsesOthers;
            if (Core.State != before)
            {
                _world.Record($"{Machine.Name}: {Core.State} {Core.MoveTarget}");
            }
        }

        if (_step?.MoveNext() == false)
        {
            _step = null;
        }

        Publish();
        var waits = _world.Flaw != Flaw.StopsAtOnce && Core.HasPendingMove(_own.Candidate, View.Others);
        if (_stoppingSince is { } since && (!waits || _world.Now - since >= _shutdownTimeout))
        {
            Leave();
        }
    }

    private SimulatedHost? Reach(MemberId host) => _world.Machines.Find(machine => machine.Name == host)?.Process is { _isServing: true } process && _world.Connects(this, process) ? process : null;

    private HostSituation Observe()
    {
        var others = _world.Flaw == Flaw.IgnoresRivals && _isServing ? View.Others with { Servers = [] } : View.Others;
        return new HostSituation(_world.Now, _world.Time, _own.Candidate, others)
        {
            ReadDisk = () => new HostDisk(Machine.Store is not null, Machine.Record, Machine.Record.IsOfMove(Machine.Store?.Id)),
            Find = View.Find,
            IsFirstSeed = () => Machine.IsFirstSeed,
            Request = View.LiveStateOf(_used.Host)?.Move is { } move && move.Target == Machine.Name ? move.Request : null,
        };
    }

    /// <summary>As <see cref="IggyStoreLink"/>.</summary>
    private void Follow()
    {
        if (Server is not null)
        {
            _connectedAt = _world.Now;
        }

        var isLost = _world.Now - _connectedAt >= StoreLink.StartTimeout;
        if (_usesOthers && HostRanking.ToUse([.. View.Others.Servers.Where(static server => server.IsAnnounced)], _used.Host, isLost) is { } server)
        {
            _used = (server.Host, server.Store);
        }
    }

    private void Publish()
    {
        var standing = new MemberStanding(IsNew: Machine.IsVisitor && _world.Flaw != Flaw.TrustsVisitors, IsStarting: !HasStarted).With(Machine.Disk);
        _own = new Published(
            _own.Candidate with { IsFirst = Core.IsFirst, IsStopping = IsStopping, Standing = standing },
            _own.Use with { Host = _used.Host, Store = _used.Store },
            Core.Offer is { } offer ? offer with { IsOffered = true } : null,
            _move is { Receiver: null } ? _move : null);
        View.Publish(_own);
    }

    private void Leave()
    {
        _world.Record($"{Machine.Name} has left");
        View.Publish(_own with { HasLeft = true });
        foreach (var other in _world.Running.Where(other => other != this && _world.Connects(this, other)))
        {
            other.View.Hear(View);
        }

        // What TemporaryStore and WarnIfAbandoning log.
        var isReported = Machine.Disk == DiskKind.Temporary ? Machine.Record.Host.IsDefault || Machine.Record.Host != _used.Host : Machine.Store is not null;
        Machine.End(isReported);
    }

    private IEnumerable<bool> Take(HostStep step)
    {
        switch (step)
        {
            case HostStep.Wait wait:
                _wakeAt = _world.Now + wait.Time;
                return [];
            case HostStep.Remember remember:
                Machine.Record = remember.Record;
                return [];
            default:
                return step switch
                {
                    HostStep.Open open => Open(open),
                    HostStep.Receive receive => Receive(View.LiveStateOf(receive.Host)!.Move!),
                    HostStep.Send send => Send(send),
                    _ => Yield((HostStep.Yield)step),
                };
        }
    }

    private IEnumerable<bool> Ticks(int most) => Enumerable.Repeat(true, 1 + _world.Random.Next(most));

    private IEnumerable<bool> Open(HostStep.Open open)
    {
        Machine.Record = open.Record;
        foreach (var tick in Ticks(3))
        {
            yield return tick;
        }

        Machine.Store ??= new SimulatedStore(((ulong)_world.Time.ToUnixTimeMilliseconds() * 1000) + (ulong)_world.Random.Next(1000));
        Core.Opened(Machine.Store.Id, Machine.Name.ToString(), Machine.Disk);
        (_isServing, _usesOthers, _used) = (true, false, (Machine.Name, Machine.Store.Id));
    }

    private IEnumerable<bool> Receive(SimulatedMove move)
    {
        move.Receiver ??= this;
        while (move is { Committed: null, IsClosed: false } && move.Receiver == this && _world.Connects(this, move.Host))
        {
            yield return true;
        }

        var isInstalled = move.Committed is not null && move.Receiver == this && _world.Connects(this, move.Host);
        if (isInstalled)
        {
            (Machine.Store, Machine.Record, move.IsInstalled) = (move.Committed, new HostingRecord(), true);
        }

        move.IsClosed = true;
        Core.EndReceiving(isInstalled);
    }

    private IEnumerable<bool> Send(HostStep.Send send)
    {
        var move = _move = new SimulatedMove(this, send.Target, new MoveRequest(Machine.Name, $"{_world.Random.NextUInt64()}", send.IsAutomatic));
        for (var end = _world.Now + _answerTimeout; move.Receiver is null && _world.Now < end && View.LiveStateOf(send.Target) is { Candidate.IsStopping: false };)
        {
            yield return true;
        }

        _move = null;
        foreach (var tick in Ticks(8).TakeWhile(_ => IsOpen()))
        {
            yield return tick;
        }

        _isServing = !IsOpen();
        foreach (var tick in Ticks(3).TakeWhile(_ => IsOpen()))
        {
            yield return tick;
        }

        var remembers = _world.Flaw != Flaw.ForgetsMove;
        if (!_isServing && IsOpen())
        {
            if (remembers)
            {
                Machine.Record = send.Record;
            }

            Core.GiveUp();
            yield return true;
            move.Committed = Machine.Store!.Copy();
            while (IsOpen())
            {
                yield return true;
            }

            if (move.IsInstalled && remembers && _world.Connects(this, move.Receiver!))
            {
                Machine.Store = null;
            }
        }

        move.IsClosed = true;
        Core.EndTransfer(isStopped: !_isServing);

        bool IsOpen() => move is { Receiver: { } receiver, IsClosed: false } && _world.Connects(this, receiver);
    }

    private IEnumerable<bool> Yield(HostStep.Yield step)
    {
        var (store, winner) = (Machine.Store!, step.Winner);
        foreach (var tick in Ticks(8).TakeWhile(_ => Reach(winner.Host) is not null))
        {
            yield return tick;
        }

        _isServing = Reach(winner.Host) is null;
        foreach (var tick in Ticks(3).TakeWhile(_ => !_isServing))
        {
            yield return tick;
        }

        if (!_isServing && Reach(winner.Host) is { } target)
        {
            var from = _world.Flaw == Flaw.HandsOverNothing ? store.Messages.Count : Math.Max(store.Progress, store.HandedOver.GetValueOrDefault(winner.Store));
            target.Machine.Store!.Messages.AddRange(store.Messages[from..]);
            store.HandedOver[winner.Store] = store.Messages.Count;
            yield return true;
            Machine.Record = step.Record;
        }
        else
        {
            Core.Unreached(winner, _world.Now);
        }

        Core.EndTransfer(isStopped: !_isServing);
    }
}
