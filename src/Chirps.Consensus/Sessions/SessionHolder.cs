using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>Keeps the session of this process alive while it holds leases or waits for them. Otherwise, it sends nothing.</summary>
internal sealed class SessionHolder : IAsyncDisposable
{
    /// <summary>Several renewals are sent per lease time, so that losing some of them does no harm.</summary>
    private const int RenewalsPerLeaseTime = 6;

    private static readonly TimeSpan _idleTime = TimeSpan.FromSeconds(10);

    private readonly ConsensusClient _client;
    private readonly TimeSpan _time;
    private readonly Func<MeshInstant> _clock;
    private readonly SemaphoreSlim _opening = new(1);
    private readonly AutoResetEvent _wake = new(initialState: false);
    private readonly Lock _gate = new();
    private readonly Dictionary<long, (Lease Lease, CancellationTokenRegistration Watch)> _leases = []; // by fence
    private Thread? _thread; // not the thread pool: if that is busy, an expired lease would be noticed too late
    private volatile Session? _session;
    private volatile bool _isStopping;
    private int _uses;
    private MeshInstant _usedAt;
    private int _unanswered;

    public SessionHolder(ConsensusClient client, Func<MeshInstant>? clock = null)
        => (_client, _time, _clock) = (client, client.Node.Options.LeaseTime, clock ?? SteadyClock.Now);

    /// <summary>Returns the current session, or opens a new one if it has ended. Call <see cref="Use"/> to keep it open.</summary>
    public async Task<Session> OpenAsync(CancellationToken cancellationToken)
    {
        if (_session is { IsValid: true } present)
        {
            return present;
        }

        await _opening.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                ObjectDisposedException.ThrowIf(_isStopping, this);
                if (_session is { IsValid: true } other)
                {
                    return other;
                }

                _session?.End(); // its leases must be lost before another process can acquire them
                var session = new Session(Guid.NewGuid(), _time, _clock);
                var open = new OpenCommand(session.Id, _client.Node.ReplaceSession(session.Id), _client.Node.Self.Node.ToString());
                await _client.AskLeaderAsync(new ChangeRequest(open), cancellationToken).ConfigureAwait(false);
                var sentAt = _clock();
                Take(session, sentAt, await _client.AskLeaderAsync(new RenewRequest(session.Id), cancellationToken).ConfigureAwait(false));
                _session = session;
                if (_thread is null)
                {
                    _thread = new Thread(Run) { IsBackground = true, Name = "leases", Priority = ThreadPriority.AboveNormal };
                    _thread.Start();
                }

                _wake.Set();
            }
        }
        finally
        {
            _opening.Release();
        }
    }

    /// <summary>Keeps the session open until the result is disposed.</summary>
    public IDisposable Use()
    {
        Interlocked.Increment(ref _uses);
        return new InUse(this);
    }

    /// <summary>Records a lease that was granted to this process.</summary>
    public void Add(Lease lease, Session session)
    {
        var watch = session.Lost.UnsafeRegister(static holder => ((SessionHolder)holder!).CountLost(), this);
        lock (_gate)
        {
            _leases[lease.Fence] = (lease, watch);
        }

        _client.Node.Metrics.Granted();
    }

    /// <summary>Removes a lease that was released.</summary>
    public void Remove(Lease lease)
    {
        lock (_gate)
        {
            if (_leases.Remove(lease.Fence, out var held))
            {
                held.Watch.Unregister();
            }
        }

        _client.Node.Metrics.Released();
    }

    /// <summary>Ends the session, which releases all leases immediately, so that other processes need not wait until they expire.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_isStopping)
        {
            return;
        }

        _isStopping = true;
        _wake.Set();
        _thread?.Join();
        if (_session is { } session)
        {
            session.End();
            using var patience = new CancellationTokenSource(_time);
            try
            {
                await _client.AskLeaderAsync(new ChangeRequest(new EndCommand(session.Id)), patience.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                // There is no leader. The next one ends the session when it expires.
            }
        }
    }

    private void Run()
    {
        var next = _clock();
        while (!_isStopping)
        {
            if (_session is not { } session)
            {
                _wake.WaitOne();
                next = _clock();
                continue;
            }

            var now = _clock();
            if (session.HasRunOut || (Volatile.Read(ref _uses) == 0 && now - _usedAt > _idleTime))
            {
                session.End();
                _session = null;
                continue;
            }

            if (now >= next)
            {
                next = now + (_time / RenewalsPerLeaseTime);
                Renew(session, now);
            }

            var wait = MeshInstant.Min(next, session.Until) - _clock();
            if (wait > TimeSpan.Zero)
            {
                _wake.WaitOne(wait + TimeSpan.FromMilliseconds(1));
            }
        }
    }

    /// <summary>Renews the session at the leader, or at every voter if the last renewal was not answered.</summary>
    private void Renew(Session session, MeshInstant now)
    {
        var leader = _client.Leader;
        var isAnswered = Interlocked.Exchange(ref _unanswered, 1) == 0;
        foreach (var voter in isAnswered && !leader.IsDefault ? [leader] : _client.Node.Voters.Select(static voter => voter.Node))
        {
            _ = RenewAsync(session, voter, now);
        }
    }

    private async Task RenewAsync(Session session, MemberId voter, MeshInstant sentAt)
    {
        var reply = await _client.Node.SendAsync(voter, new RenewRequest(session.Id), _time).ConfigureAwait(false);
        if (reply is not NoReply)
        {
            _client.Take(voter, reply);
        }

        if (reply is RenewReply or DeclinedReply { Reason: AnswerKind.Refused })
        {
            Volatile.Write(ref _unanswered, 0);
            Take(session, sentAt, reply);
        }
    }

    private void Take(Session session, MeshInstant sentAt, Reply reply)
    {
        if (reply is not RenewReply { IsOpen: true } renewed)
        {
            session.End();
            return;
        }

        session.Confirm(sentAt);
        foreach (var fence in renewed.RevokedFences)
        {
            (Lease? Lease, CancellationTokenRegistration) revoked;
            lock (_gate)
            {
                revoked = _leases.GetValueOrDefault(fence);
            }

            if (revoked.Lease is { IsHeld: true } lease)
            {
                CountLost();
                _ = lease.DisposeAsync().AsTask();
            }
        }
    }

    private void CountLost()
    {
        // When the process stops, it ends its session, which releases all leases.
        if (!_isStopping)
        {
            _client.Node.Metrics.Lost();
        }
    }

    private sealed class InUse(SessionHolder owner) : IDisposable
    {
        private int _isOver;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isOver, 1) == 0)
            {
                owner._usedAt = owner._clock();
                Interlocked.Decrement(ref owner._uses);
            }
        }
    }
}
