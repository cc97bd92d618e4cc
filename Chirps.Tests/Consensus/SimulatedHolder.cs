using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Engine.Time;

namespace Chirps.Tests.Consensus;

/// <summary>A simulated process that acquires leases, keeps them for a while, and releases them. Uses the real <see cref="Session"/>.</summary>
internal sealed class SimulatedHolder
{
    private static readonly TimeSpan _period = LeaseWorld.LeaseTime / 6;

    private readonly LeaseWorld _world;
    private readonly Func<MeshInstant> _clock;
    private readonly HashSet<string> _held = [];
    private Session _session;
    private MeshInstant _pausedUntil;
    private long _attempt;
    private int _leader;

    public SimulatedHolder(LeaseWorld world, int number)
    {
        (_world, Number, _clock) = (world, number, world.Clock());
        _session = new Session(_world.NewId(), LeaseWorld.LeaseTime, _clock);
        _world.After(TimeSpan.FromMilliseconds(world.Random.Next(1000)), Open);
        _world.After(_period, RenewSession);
    }

    public int Number { get; }

    /// <summary>Whether this process considers itself the holder of a lease, even while it is paused.</summary>
    public bool Holds(string name) => _held.Contains(name) && _session.IsValid;

    public void Pause(TimeSpan time)
    {
        _pausedUntil = _world.Now + time;
        _world.Note($"{Number} pauses for {time.TotalSeconds:F1} s");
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

    private void Open()
    {
        var former = _session.Id;
        _session.End();
        _held.Clear();
        _session = new Session(_world.NewId(), LeaseWorld.LeaseTime, _clock);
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

            if (result.Code == (int)StateCode.Ended || session.HasRunOut)
            {
                Open();
                return;
            }

            if (session.IsValid)
            {
                _held.Add(name);
                _world.Granted(this, name, result.Number);
            }

            _world.After(TimeSpan.FromMilliseconds(_world.Random.Next(_world.IsFaulty ? 3000 : 500)), () => Run(() => Release(session, command)));
        });
    }

    private void Release(Session session, AcquireCommand command)
    {
        if (session != _session)
        {
            return;
        }

        _held.Remove(command.Name);
        Ask((voter, answer) => voter.Propose(new ReleaseCommand(command.Name, command.Session, command.Attempt), answer), _ =>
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
            if (session.HasRunOut)
            {
                Open();
            }
            else
            {
                foreach (var voter in _world.Voters)
                {
                    _world.Send(Number, voter.Number, () => voter.Run(() => voter.Renew(session.Id, isKnown => _world.Send(voter.Number, Number, () => Run(() =>
                    {
                        if (isKnown == true)
                        {
                            session.Confirm(sentAt);
                        }
                    })))));
                }
            }

            _world.After(_period, RenewSession);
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
