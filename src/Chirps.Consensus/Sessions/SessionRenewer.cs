using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>What distinguishes the sessions of one process.</summary>
/// <param name="LeaseTime">The lease time.</param>
/// <param name="IsRemote">Whether the users of the leases are other processes, which continue if this one crashes.</param>
internal readonly record struct SessionKind(TimeSpan LeaseTime, bool IsRemote = false);

/// <summary>Opens and renews the session of one kind, and opens a new one after it has ended. Thread-safe, except for <see cref="Advance"/>.</summary>
/// <param name="client">Sends the requests.</param>
/// <param name="kind">The kind of the session.</param>
/// <param name="clock">A monotonic clock.</param>
/// <param name="opened">Called when a new session has to be renewed.</param>
[SuppressMessage("Reliability", "CA1001", Justification = "A semaphore without a wait handle has nothing to release.")]
internal sealed class SessionRenewer(ConsensusClient client, SessionKind kind, Func<MeshInstant> clock, Action opened)
{
    /// <summary>Several renewals are sent per lease time, so that losing some of them does no harm.</summary>
    private const int RenewalsPerLeaseTime = 6;

    private static readonly TimeSpan _endTimeout = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _opening = new(1);
    private readonly ConcurrentDictionary<Lease, Session> _leases = [];
    private Session? _session;
    private Guid _lastId;
    private MeshInstant _renewAt;
    private int _isUnanswered;

    public SessionKind Kind => kind;

    public bool HasLeases => !_leases.IsEmpty;

    /// <summary>The leases that are not released yet.</summary>
    public ICollection<Lease> Leases => _leases.Keys;

    /// <summary>The configured lease time, which no kind is below. Every leader keeps a session at least this long.</summary>
    private TimeSpan DefaultTime => client.Node.Options.LeaseTime;

    /// <summary>Whether the id is stored, so that the next process of this node can end the session without waiting for it to expire.</summary>
    private bool IsStored => kind == new SessionKind(DefaultTime);

    /// <summary>Returns the current session, or opens a new one if it has ended.</summary>
    public async Task<Session> OpenAsync(CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _session) is { IsValid: true } present)
        {
            return present;
        }

        await _opening.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                var former = Volatile.Read(ref _session);
                if (former is { IsValid: true })
                {
                    return former;
                }

                former?.End(); // its leases must be lost before another process can acquire them
                var session = new Session(SessionId.Create(kind.LeaseTime, Guid.NewGuid()), clock);
                var previous = ReplaceId(session.Id);
                await client.AskLeaderAsync(new ChangeRequest(new OpenCommand(session.Id, previous, client.Node.Group.Self.Node.ToString())), cancellationToken).ConfigureAwait(false);
                await RenewAsync(session, cancellationToken).ConfigureAwait(false);
                Watchdog.Watch(session.EndIfExpired); // the thread that sends renewals can wait for a logger
                Volatile.Write(ref _session, session);
                opened();
            }
        }
        finally
        {
            _opening.Release();
        }
    }

    public void Add(Lease lease, Session session) => _leases[lease] = session;

    public void Remove(Lease lease) => _leases.TryRemove(lease, out _);

    /// <summary>Renews the session if that is due, or ends it if it has expired.</summary>
    /// <returns>When to call it again.</returns>
    public MeshInstant Advance(MeshInstant now)
    {
        if (Volatile.Read(ref _session) is not { } session)
        {
            return MeshInstant.Never;
        }

        if (!session.IsValid)
        {
            Interlocked.CompareExchange(ref _session, null, session);
            _ = EndAsync(session);
            return MeshInstant.Never;
        }

        if (now >= _renewAt)
        {
            _renewAt = now + (DefaultTime / RenewalsPerLeaseTime);
            _ = RenewInTimeAsync(session);
        }

        return MeshInstant.Min(_renewAt, session.Until);
    }

    /// <summary>Ends the session, so that the voters need not wait until it expires. If a lease may still be in use, the session is left to expire instead.</summary>
    public async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _session, null) is not { } session)
        {
            return;
        }

        if (_leases.Keys.All(static lease => lease.Left == TimeSpan.Zero))
        {
            await EndAsync(session).ConfigureAwait(false);
            return;
        }

        session.End();
        ReplaceId(Guid.Empty);
    }

    /// <summary>Records the session that the next one has to end.</summary>
    /// <returns>The previous one.</returns>
    private Guid ReplaceId(Guid id)
    {
        (var previous, _lastId) = (_lastId, id);
        try
        {
            var stored = IsStored ? client.Node.Disk.ReplaceSession(id) : Guid.Empty;
            return previous == Guid.Empty ? stored : previous;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Leases must work on a full disk. The next process then waits until this session has expired.
            return previous;
        }
    }

    private async Task EndAsync(Session session)
    {
        session.End();
        using var timeout = new CancellationTokenSource(DefaultTime < _endTimeout ? DefaultTime : _endTimeout);

        // Without a leader, the next one ends the session when it expires.
        await ((Task)client.AskLeaderAsync(new ChangeRequest(new EndCommand(session.Id)), timeout.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Renews the session. If the last renewal is still unanswered, also searches for another route, which then takes over all pending renewals.</summary>
    private async Task RenewInTimeAsync(Session session)
    {
        using var timeout = new CancellationTokenSource(DefaultTime);
        var isLate = Interlocked.Exchange(ref _isUnanswered, 1) == 1;
        var search = isLate ? client.Finder.SearchAsync(timeout.Token) : Task.CompletedTask;
        await Task.WhenAll(RenewAsync(session, timeout.Token), search).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RenewAsync(Session session, CancellationToken cancellationToken)
    {
        var sentAt = clock();
        var reply = await client.AskLeaderAsync(new RenewRequest(session.Id), cancellationToken).ConfigureAwait(false);
        Volatile.Write(ref _isUnanswered, 0);
        if (reply is not RenewReply { IsOpen: true } renewed)
        {
            session.End();
            return;
        }

        session.Confirm(sentAt, renewed.KeepsSessionTime ? kind.LeaseTime : DefaultTime);
        if (renewed.RevokedFences.Count == 0)
        {
            return;
        }

        // Leases that were granted by one command share a fence. A leader that names no attempts therefore revokes all of them.
        var revoked = (renewed.RevokedAttempts ?? renewed.RevokedFences).ToHashSet();
        var lost = new List<Lease>();
        foreach (var (lease, _) in _leases.Where(held => held.Value == session))
        {
            if (lease.IsHeld && revoked.Contains(renewed.RevokedAttempts is null ? lease.Fence : lease.Attempt))
            {
                lease.WasRevoked = true;
                lease.Abandon();
                lost.Add(lease);
            }
        }

        // Last, because a logger can block.
        lost.ForEach(lease => client.Node.ReportLost(lease, "it was revoked"));
    }
}
