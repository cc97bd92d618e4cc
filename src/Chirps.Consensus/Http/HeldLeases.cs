using System.Collections.Concurrent;
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using Chirps.Consensus.Leases;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Wire;
using Microsoft.Extensions.Hosting;

namespace Chirps.Consensus.Http;

/// <summary>Leases that this node holds for clients of its HTTP API. Each one is released only when its client has stopped using it, or the promised time is over.</summary>
internal sealed class HeldLeases(LeaseService leases, ConsensusClient client, ConsensusOptions options, RunStore runs, IMesh mesh, TimeProvider time, IHostApplicationLifetime lifetime)
{
    private static readonly TimeSpan _majorityTimeout = TimeSpan.FromSeconds(2);

    /// <summary><c>chirps lock</c> of 0.3.0 kills its program up to 100 ms after the promised time.</summary>
    private static readonly TimeSpan _lateKill = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<Guid, RemoteHold> _held = new();

    /// <summary>Returns a lease that is not released yet.</summary>
    public RemoteHold? Find(Guid id) => _held.GetValueOrDefault(id);

    /// <summary>Acquires a lease and holds it for a client.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isConfirming">See <see cref="RemoteHold.IsConfirming"/>.</param>
    /// <param name="cancellationToken">Canceled when the client disconnects or the host stops.</param>
    /// <returns>The events; see <see cref="HeldEvent"/>.</returns>
    public async IAsyncEnumerable<SseItem<HeldEvent>> HoldAsync(HoldRequest request, bool isConfirming, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var askedAt = time.GetUtcNow();
        yield return new SseItem<HeldEvent>(default, HeldEvent.Waiting);
        var margin = isConfirming ? TimeSpan.Zero : Min(_lateKill, options.LeaseTime / 4);
        var leaseTime = options.LeaseTime + margin + TimeSpan.FromMilliseconds(request.GraceMilliseconds ?? 0);
        var (lease, refusal) = await AcquireAsync(request, Min(leaseTime, ConsensusLimits.LeaseTimeMax), cancellationToken).ConfigureAwait(false);
        if (lease is null)
        {
            yield return refusal;
            yield break;
        }

        var id = Guid.NewGuid();
        var hold = new RemoteHold(lease, margin) { IsConfirming = isConfirming };
        _held[id] = hold;
        var mayBeInUse = false;
        try
        {
            if (await FindRunAsync(request, askedAt, hold, cancellationToken).ConfigureAwait(false) is { } skipped)
            {
                await lease.DisposeAsync().ConfigureAwait(false);
                yield return skipped;
                yield break;
            }

            mayBeInUse = true;
            bool? hasGrace = request.GraceMilliseconds > 0 ? lease.Time > options.LeaseTime : null;
            yield return new SseItem<HeldEvent>(new HeldEvent(id, lease.Fence) { HasGrace = hasGrace }, HeldEvent.Held);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lease.Lost);
            var ending = isConfirming ? hold.WaitForExpiryAsync(either.Token) : Task.Delay(Timeout.Infinite, either.Token);
            await ending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // A client that does not confirm releases its lease by closing the connection. One that does may have been killed while its work runs.
            var hasClosed = !isConfirming && !lease.Lost.IsCancellationRequested && !lifetime.ApplicationStopping.IsCancellationRequested;
            mayBeInUse = !hasClosed && !ending.IsCompletedSuccessfully;
            cancellationToken.ThrowIfCancellationRequested();
            yield return new SseItem<HeldEvent>(new HeldEvent(id, lease.Fence) { Error = ReasonOfLoss(lease) }, HeldEvent.Lost);
        }
        finally
        {
            _ = EndAsync(id, mayBeInUse ? hold.AbandonAsync() : lease.DisposeAsync().AsTask());
        }
    }

    /// <summary>Tells the clients that their leases are lost, and waits for those that confirm it.</summary>
    public Task StopAsync() => Task.WhenAll(_held.Values.Where(static hold => hold.IsConfirming).Select(static hold => hold.AbandonAsync()));

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private string ReasonOfLoss(Lease lease) => lease switch
    {
        { WasRevoked: true } => "it was revoked",
        _ when lifetime.ApplicationStopping.IsCancellationRequested => "the node is stopping",
        { HasExpired: true } => "the node was paused, or reached no majority of the voters",
        _ => "its holder and the node did not hear each other in time",
    };

    /// <returns>The lease, or the event that says why there is none.</returns>
    private async Task<(Lease? Lease, SseItem<HeldEvent> Refusal)> AcquireAsync(HoldRequest request, TimeSpan leaseTime, CancellationToken cancellationToken)
    {
        var remote = leases.ForRemoteHolder(leaseTime);
        try
        {
            if (request.Milliseconds is not { } milliseconds)
            {
                return (await remote.AcquireAsync(request.Name, cancellationToken).ConfigureAwait(false), default);
            }

            if (await remote.TryAcquireAsync(request.Name, TimeSpan.FromMilliseconds(milliseconds), cancellationToken).ConfigureAwait(false) is { } lease)
            {
                return (lease, default);
            }

            if (await MajorityAnswer.WithinAsync(_majorityTimeout, token => client.AskLeaderAsync(ReadRequest.Probe, token), cancellationToken).ConfigureAwait(false) is null)
            {
                return (null, new SseItem<HeldEvent>(default, HeldEvent.Unavailable));
            }

            // The first attempt may have failed only because the voters were founding their group or electing a leader.
            return (await remote.TryAcquireAsync(request.Name, TimeSpan.Zero, cancellationToken).ConfigureAwait(false), new SseItem<HeldEvent>(default, HeldEvent.Busy));
        }
        catch (Exception refusal) when (refusal is ConsensusLimitException or ObjectDisposedException)
        {
            return (null, new SseItem<HeldEvent>(new HeldEvent { Error = refusal.Message }, HeldEvent.Refused));
        }
    }

    /// <summary>Looks for a completed run within the period before the request. The wait in line does not count, or each waiter would repeat a run that outlasts the period.</summary>
    /// <returns>The last event of the stream; <see langword="null"/> if the client may run.</returns>
    private async Task<SseItem<HeldEvent>?> FindRunAsync(HoldRequest request, DateTimeOffset askedAt, RemoteHold hold, CancellationToken cancellationToken)
    {
        if (request.OncePerMilliseconds is not { } period)
        {
            return null;
        }

        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, hold.Lease.Lost);
        try
        {
            var last = await runs.ReadLastRunAsync(request.Name, either.Token).ConfigureAwait(false);
            if (last is not null && last.IsWithin(TimeSpan.FromMilliseconds(period), askedAt))
            {
                return new SseItem<HeldEvent>(new HeldEvent { StartedAt = last.StartedAt, Node = last.Node }, HeldEvent.Done);
            }

            hold.Run = new LastRun(time.GetUtcNow(), mesh.Self.Id.Value);
            return null;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new SseItem<HeldEvent>(new HeldEvent { Error = ReasonOfLoss(hold.Lease) }, HeldEvent.Lost);
        }
    }

    private async Task EndAsync(Guid id, Task release)
    {
        await release.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _held.TryRemove(id, out _);
    }
}
