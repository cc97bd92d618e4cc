using System.Collections.Concurrent;
using System.Globalization;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>What distinguishes the sessions of one process.</summary>
/// <param name="LeaseTime">The lease time.</param>
/// <param name="IsRemote">Whether the users of the leases are other processes, which continue if this one crashes.</param>
internal readonly record struct SessionKind(TimeSpan LeaseTime, bool IsRemote = false);

/// <summary>Opens and renews the session of one kind, and opens a new one after it has ended. Used on the node's thread; its leases can be read and changed on any.</summary>
/// <param name="client">Sends the requests.</param>
/// <param name="kind">The kind of the session.</param>
/// <param name="clock">A monotonic clock.</param>
/// <param name="opened">Called when a new session has to be renewed.</param>
internal sealed class SessionRenewer(ConsensusClient client, SessionKind kind, Func<MeshInstant> clock, Action opened)
{
    /// <summary>Several renewals are sent per lease time, so that losing some of them does no harm.</summary>
    private const int RenewalsPerLeaseTime = 6;

    private static readonly TimeSpan _endTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _hangCheckPause = TimeSpan.FromMilliseconds(100);

    private readonly Turns _opening = new(1);
    private readonly ConcurrentDictionary<Lease, Session> _leases = [];
    private Session? _session;
    private Guid _lastId;
    private MeshInstant _renewAt;
    private bool _isUnanswered;

    public SessionKind Kind => kind;

    public bool HasLeases => !_leases.IsEmpty;

    /// <summary>The leases that are not released yet.</summary>
    public ICollection<Lease> Leases => _leases.Keys;

    /// <summary>The configured lease time, which no kind is below. Every leader keeps a session at least this long.</summary>
    private TimeSpan DefaultTime => client.Node.Options.LeaseTime;

    private TimeProvider Timers => client.Node.Thread.Clock;

    /// <summary>Whether the id is stored, so that the next process of this node can end the session without waiting for it to expire.</summary>
    private bool IsStored => kind == new SessionKind(DefaultTime);

    /// <summary>Returns the current session, or opens a new one if it has ended.</summary>
    public async Task<Session> OpenAsync(CancellationToken cancellationToken)
    {
        while (client.Node.IsHung)
        {
            await Task.Delay(_hangCheckPause, Timers, cancellationToken).ConfigureAwait(true);
        }

        if (_session is { IsValid: true } present)
        {
            return present;
        }

        await _opening.TakeAsync(cancellationToken).ConfigureAwait(true);
        try
        {
            while (true)
            {
                var former = _session;
                if (former is { IsValid: true })
                {
                    return former;
                }

                former?.End(); // its leases must be lost before another process can acquire them
                var session = new Session(SessionId.Create(kind.LeaseTime, Guid.NewGuid()), clock);
                var previous = await ReplaceIdAsync(session.Id).ConfigureAwait(true);
                await client.AskLeaderAsync(new ChangeRequest(new OpenCommand(session.Id, previous, client.Node.Group.Self.Node.ToString())), cancellationToken).ConfigureAwait(true);
                await RenewAsync(session, cancellationToken).ConfigureAwait(true);
                Watchdog.Watch(session.EndIfExpired); // this thread may be busy then
                _session = session;
                opened();
            }
        }
        finally
        {
            _opening.Return();
        }
    }

    public void Add(Lease lease, Session session) => _leases[lease] = session;

    public void Remove(Lease lease) => _leases.TryRemove(lease, out _);

    /// <summary>Renews the session if that is due, or ends it if it has expired.</summary>
    /// <returns>When to call it again.</returns>
    public MeshInstant Advance(MeshInstant now)
    {
        if (_session is not { } session)
        {
            return MeshInstant.Never;
        }

        if (!session.IsValid)
        {
            _session = null;
            _ = EndAsync(session);
            return MeshInstant.Never;
        }

        if (now >= _renewAt)
        {
            _renewAt = now + (DefaultTime / RenewalsPerLeaseTime);
            if (client.Node.IsHung)
            {
                GiveUp();
            }
            else
            {
                _ = RenewInTimeAsync(session);
            }
        }

        return MeshInstant.Min(_renewAt, session.Until);
    }

    /// <summary>Ends the session, so that the voters need not wait until it expires. If a lease may still be in use, the session is left to expire instead.</summary>
    public async Task CloseAsync()
    {
        await client.Node.Thread;
        if (_session is not { } session)
        {
            return;
        }

        _session = null;
        if (_leases.Keys.All(static lease => lease.Left == TimeSpan.Zero))
        {
            await EndAsync(session).ConfigureAwait(true);
            return;
        }

        session.End();
        await ReplaceIdAsync(Guid.Empty).ConfigureAwait(true);
    }

    /// <summary>Cancels the leases of a process that hangs. Its work may still run, so the session is left to expire.</summary>
    private void GiveUp()
    {
        var seconds = client.Node.Options.HangTimeout.TotalSeconds;
        Revoke(Leases, string.Create(CultureInfo.InvariantCulture, $"the thread pool of this process has been blocked for {seconds:0.#} s (Consensus:HangTimeout), so another node takes over"));
    }

    private void Revoke(IEnumerable<Lease> leases, string why)
    {
        // All are canceled first, because a logger can be slow.
        foreach (var lease in leases.Where(static lease => lease.IsHeld && lease.Expire()).ToArray())
        {
            lease.Abandon();
            client.Node.ReportLost(lease, why);
        }
    }

    /// <summary>Records the session that the next one has to end.</summary>
    /// <returns>The previous one.</returns>
    private async Task<Guid> ReplaceIdAsync(Guid id)
    {
        (var previous, _lastId) = (_lastId, id);
        try
        {
            // On a separate thread, because a slow disk must not delay the renewals of other sessions.
            var stored = IsStored
                ? await Task.Factory.StartNew(() => client.Node.Disk.ReplaceSession(id), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(true)
                : Guid.Empty;
            return previous == Guid.Empty ? stored : previous;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or TaskSchedulerException)
        {
            // Leases must work on a full disk, and when no thread can start. The next process then waits until this session has expired.
            return previous;
        }
    }

    private async Task EndAsync(Session session)
    {
        session.End();
        using var timeout = new CancellationTokenSource(DefaultTime < _endTimeout ? DefaultTime : _endTimeout, Timers);

        // Without a leader, the next one ends the session when it expires.
        await ((Task)client.AskLeaderAsync(new ChangeRequest(new EndCommand(session.Id)), timeout.Token)).ConfigureAwait(WorkThread.StayQuietly);
    }

    /// <summary>Renews the session. If the last renewal is still unanswered, also searches for another route, which then takes over all pending renewals.</summary>
    private async Task RenewInTimeAsync(Session session)
    {
        using var timeout = new CancellationTokenSource(DefaultTime, Timers);
        var search = _isUnanswered ? client.Finder.SearchAsync(timeout.Token) : Task.CompletedTask;
        _isUnanswered = true;
        await Task.WhenAll(RenewAsync(session, timeout.Token), search).ConfigureAwait(WorkThread.StayQuietly);
    }

    private async Task RenewAsync(Session session, CancellationToken cancellationToken)
    {
        var sentAt = clock();
        session.Renewing(sentAt);
        var reply = await client.AskLeaderAsync(new RenewRequest(session.Id), cancellationToken).ConfigureAwait(true);
        _isUnanswered = false;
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
        var lost = _leases.Where(held => held.Value == session).Select(static held => held.Key)
            .Where(lease => lease.IsHeld && revoked.Contains(renewed.RevokedAttempts is null ? lease.Fence : lease.Attempt)).ToList();
        lost.ForEach(static lease => lease.WasRevoked = true);
        Revoke(lost, "it was revoked");
    }
}
