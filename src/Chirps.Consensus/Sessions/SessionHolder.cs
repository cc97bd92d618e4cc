using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>Keeps the sessions of this process alive while it holds leases or waits for them. Otherwise, it sends nothing. Thread-safe.</summary>
internal sealed class SessionHolder(ConsensusClient client, Func<MeshInstant>? clock = null) : IAsyncDisposable
{
    private static readonly TimeSpan _idleTime = TimeSpan.FromSeconds(10);

    private readonly Func<MeshInstant> _clock = clock ?? SteadyClock.Now;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<SessionKind, Entry> _sessions = [];
    private GuardedTimer? _timer; // on the node's thread
    private Task? _stop;

    /// <summary>Canceled when the node stops. No lease is granted afterwards.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Keeps the session of a kind open until the result is disposed.</summary>
    /// <exception cref="ConsensusLimitException">The node has too many kinds of sessions.</exception>
    /// <exception cref="ObjectDisposedException">The node stops.</exception>
    public SessionUse Use(SessionKind kind)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_stop is not null, this);
            _timer ??= new GuardedTimer(Advance, client.Node.Log.Logger, client.Node.Thread.Clock);
            if (!_sessions.TryGetValue(kind, out var entry))
            {
                if (!client.Node.Quotas.LeaseTimes.TryTake())
                {
                    throw client.Refusal(Limit.LeaseTimes, client.Node.Quotas.LeaseTimes.Max);
                }

                _sessions[kind] = entry = new Entry(new SessionRenewer(client, kind, _clock, Wake));
                Wake();
            }

            entry.Uses++;
            return new SessionUse(entry.Renewer, () => EndUse(entry));
        }
    }

    /// <summary>Records a lease that was granted to this process. It keeps its session open.</summary>
    /// <returns><see langword="false"/> if the node stops. The lease must then not be used.</returns>
    public bool TryAdd(SessionRenewer renewer, Lease lease, Session session)
    {
        lock (_gate)
        {
            if (_stop is null)
            {
                renewer.Add(lease, session);
            }

            return _stop is null;
        }
    }

    /// <summary>Removes a lease that was released.</summary>
    public void Remove(SessionRenewer renewer, Lease lease)
    {
        lock (_gate)
        {
            renewer.Remove(lease);
            if (_sessions.TryGetValue(renewer.Kind, out var entry))
            {
                entry.UsedAt = _clock();
            }
        }
    }

    /// <summary>Tells the users of all leases to stop, waits until they have confirmed or their promised time is over, and ends the sessions.</summary>
    /// <param name="cancellationToken">Stops waiting for the users. A session with a lease that is still in use then expires at the voters.</param>
    public Task StopAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            SessionRenewer[] renewers = [.. _sessions.Values.Select(static entry => entry.Renewer)];
            return _stop ??= Task.Run(() => StopAsync(renewers, cancellationToken), CancellationToken.None);
        }
    }

    /// <summary>Stops without waiting for the users of leases.</summary>
    public ValueTask DisposeAsync() => new(StopAsync(new CancellationToken(canceled: true)));

    private async Task StopAsync(SessionRenewer[] renewers, CancellationToken cancellationToken)
    {
        var waits = !cancellationToken.IsCancellationRequested; // not after a leave, or when the host is disposed without a stop
        Lease[] leases;
        lock (_gate)
        {
            leases = [.. renewers.SelectMany(static renewer => renewer.Leases)];
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        Array.ForEach(leases, static lease => lease.Abandon());
        Array.ForEach(leases, lease => client.Node.Log.LogEnding(lease.Name, lease.Fence));
        await Task.WhenAll(leases.Select(static lease => lease.Disposed)).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var lease in leases.Where(lease => waits && lease.Left > TimeSpan.Zero))
        {
            client.Node.Log.LogLeftToExpire(lease.Name, lease.Fence);
        }

        _timer?.Dispose();
        await Task.WhenAll(renewers.Select(static renewer => renewer.CloseAsync())).ConfigureAwait(false);
    }

    private void Wake() => _timer!.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);

    private void EndUse(Entry entry)
    {
        lock (_gate)
        {
            entry.Uses--;
            entry.UsedAt = _clock();
        }
    }

    private void Advance()
    {
        var now = _clock();
        var (active, idle) = TakeIdle(now);
        Array.ForEach(idle, static renewer => _ = renewer.CloseAsync());
        if (active.Length > 0)
        {
            var next = active.Aggregate(now + _idleTime, (next, renewer) => MeshInstant.Min(next, renewer.Advance(now)));
            _timer!.Change(next - now, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Removes the sessions that have not been used for a while.</summary>
    private (SessionRenewer[] Active, SessionRenewer[] Idle) TakeIdle(MeshInstant now)
    {
        lock (_gate)
        {
            var idle = _sessions.Where(pair => pair.Value is { Uses: 0, Renewer.HasLeases: false } && now - pair.Value.UsedAt > _idleTime).ToArray();
            foreach (var (kind, _) in idle)
            {
                _sessions.Remove(kind);
                client.Node.Quotas.LeaseTimes.Return();
            }

            return ([.. _sessions.Values.Select(static entry => entry.Renewer)], [.. idle.Select(static pair => pair.Value.Renewer)]);
        }
    }

    private sealed class Entry(SessionRenewer renewer)
    {
        public SessionRenewer Renewer => renewer;

        public int Uses { get; set; }

        public MeshInstant UsedAt { get; set; }
    }
}

/// <summary>Keeps a session open until it is disposed, which must happen once.</summary>
internal sealed class SessionUse(SessionRenewer renewer, Action end) : IDisposable
{
    public SessionRenewer Renewer => renewer;

    public void Dispose() => end();
}
