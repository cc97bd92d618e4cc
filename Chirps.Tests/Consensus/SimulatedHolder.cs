using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Engine.Time;

namespace Chirps.Tests.Consensus;

/// <summary>A simulated process that acquires leases, keeps them for a while, and releases them. Uses the real <see cref="Session"/> and <see cref="Lease"/>.</summary>
internal sealed class SimulatedHolder
{
    private readonly LeaseWorld _world;
    private readonly Func<MeshInstant> _clock;
    private readonly TimeSpan _leaseTime;
    private Session _session;
    private Lease? _lease;
    private string? _workingOn; // the user of a lease can continue after the library has released it
    private MeshInstant _promisedUntil;
    private MeshInstant _pausedUntil;
    private long _attempt;
    private int _leader;

    public SimulatedHolder(LeaseWorld world, int number)
    {
        (_world, Number, _clock, _leaseTime) = (world, number, world.Clock(), world.NewLeaseTime());
        _session = NewSession();
        _world.After(TimeSpan.FromMilliseconds(world.Random.Next(1000)), Open);
        _world.After(_leaseTime / 6, RenewSession);
    }

    public int Number { get; }

    /// <summary>Whether the user of a lease still works within the time that it was promised, even while the process is paused.</summary>
    public bool Holds(string name) => _workingOn == name && _clock() < _promisedUntil;

    public void Pause(TimeSpan time)
    {
        _pausedUntil = _world.Now + time;
        _world.Record($"{Number} pauses for {time.TotalSeconds:F1} s");
    }

    private void Run(Action action)
    {
        if (_world.Now < _pausedUntil)
        {
            _world.At(_pausedUntil, () => Run(action));
        }
        else
        {
            action();
        }
    }

    private Session NewSession() => new(SessionId.Create(_leaseTime, _world.NewId()), _clock);

    private static bool HasExpired(Session session) => session.Until != default && !session.IsValid;

    private void Open()
    {
        var former = _session.Id;
        _session.End();
        (_session, _lease) = (NewSession(), null);
        var session = _session;
        Ask((voter, answer) => voter.Propose(new OpenCommand(session.Id, former, $"n{Number}"), answer), _ =>
        {
            if (session == _session)
            {
                Acquire(session);
            }
        });
    }

    private void Acquire(Session session)
    {
        var name = $"lease {_world.Random.Next(2)}";
        var command = new AcquireCommand(name, session.Id, session.NextAttempt());
        Ask((voter, answer) => voter.Acquire(command, answer), result =>
        {
            if (session != _session)
            {
                return;
            }

            if (result.Code == (int)StateCode.Ended || HasExpired(session))
            {
                Open();
                return;
            }

            var lease = _lease = new Lease(name, result.Number, command.Attempt, session, log: null, static _ => Task.CompletedTask);
            (_workingOn, _promisedUntil) = (null, default);
            if (lease.IsHeld)
            {
                (_workingOn, _promisedUntil) = (name, _clock() + lease.Left);
                _world.Granted(this, name, result.Number);
            }

            _world.After(TimeSpan.FromMilliseconds(_world.Random.Next(_world.IsFaulty ? 5000 : 500)), () => Run(() => Finish(lease)));
        });
    }

    /// <summary>The user of a lease has finished, and confirms that.</summary>
    private void Finish(Lease lease)
    {
        if (lease == _lease)
        {
            _workingOn = null;
            Release(lease);
        }
    }

    /// <summary>Releases a revoked lease when its promised time is over, although its user still works.</summary>
    private void ReleaseWhenDue(Lease lease)
    {
        if (lease != _lease)
        {
            return;
        }

        if (lease.Left > TimeSpan.Zero)
        {
            _world.After(lease.Left + TimeSpan.FromMilliseconds(1), () => Run(() => ReleaseWhenDue(lease)));
            return;
        }

        _world.ForcedReleases++;
        Release(lease);
    }

    private void Renewed(Session session, MeshInstant sentAt, IReadOnlyList<long> revokedAttempts)
    {
        session.Confirm(sentAt, _leaseTime);
        if (session != _session || _lease is not { } lease)
        {
            return;
        }

        _promisedUntil = MeshInstant.Max(_promisedUntil, _clock() + lease.Left);
        if (lease.IsHeld && revokedAttempts.Contains(lease.Attempt))
        {
            _world.Record($"{Number} learns that {lease.Name} is revoked");
            _ = lease.Revoke();
            ReleaseWhenDue(lease);
        }
    }

    private void Release(Lease lease)
    {
        var session = _session;
        _lease = null;
        Ask((voter, answer) => voter.Propose(new ReleaseCommand(lease.Name, session.Id, lease.Attempt), answer), _ =>
        {
            if (session == _session)
            {
                Acquire(session);
            }
        });
    }

    private void RenewSession()
    {
        Run(() =>
        {
            var (session, sentAt) = (_session, _clock());
            if (HasExpired(session))
            {
                Open();
            }
            else
            {
                foreach (var voter in _world.Voters)
                {
                    _world.Send(Number, voter.Number, () => voter.Run(() => voter.Renew(session.Id, revoked => _world.Send(voter.Number, Number, () => Run(() =>
                    {
                        if (revoked is not null)
                        {
                            Renewed(session, sentAt, revoked);
                        }
                    })))));
                }
            }

            _world.After(_leaseTime / 6, RenewSession);
        });
    }

    /// <summary>Sends a request to one voter after the other until one returns a result.</summary>
    private void Ask(Action<SimulatedVoter, Action<CommandResult?>> question, Action<CommandResult> answered)
    {
        var (attempt, isDone) = (++_attempt, false);
        Try();

        void Try()
        {
            if (isDone || attempt != _attempt)
            {
                return;
            }

            var voter = _world.Voters[_leader % _world.Voters.Count];
            _leader += voter.IsUp ? 0 : 1;
            _world.Send(Number, voter.Number, () => voter.Run(() => question(voter, result => _world.Send(voter.Number, Number, () => Run(() =>
            {
                if (!isDone && attempt == _attempt && result is { } known)
                {
                    isDone = true;
                    answered(known);
                }
                else if (result is null)
                {
                    _leader++;
                }
            })))));
            _world.After(TimeSpan.FromMilliseconds(100 + _world.Random.Next(200)), () => Run(Try));
        }
    }
}
