using System.Collections.Concurrent;
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;

namespace Chirps.Consensus.Http;

/// <summary>Leases that this node holds for clients of its HTTP API. Each lease is released when the client's connection closes.</summary>
internal sealed class HeldLeases(ILeases leases)
{
    private static readonly TimeSpan _answerPatience = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<Guid, Lease> _held = new();

    /// <summary>Returns how long the lease is certainly held; <see langword="null"/> if it is lost.</summary>
    public TimeSpan? LeftOf(Guid id) => _held.TryGetValue(id, out var lease) && lease.Left is var left && left > TimeSpan.Zero ? left : null;

    /// <summary>Acquires a lease and holds it until the client disconnects.</summary>
    /// <param name="name">The lease.</param>
    /// <param name="patience">How long to wait for the lease; <see langword="null"/> for no limit.</param>
    /// <param name="cancellationToken">Canceled when the client disconnects.</param>
    /// <returns>The events <c>waiting</c>, <c>held</c> and <c>lost</c>, or <c>busy</c> if the lease did not become free in time, or <c>unavailable</c> if no majority of the voters answers.</returns>
    public async IAsyncEnumerable<SseItem<HeldEvent>> HoldAsync(string name, TimeSpan? patience, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return new SseItem<HeldEvent>(default, "waiting");
        var lease = patience is { } time ? await leases.TryAcquireAsync(name, time, cancellationToken).ConfigureAwait(false) : await leases.AcquireAsync(name, cancellationToken).ConfigureAwait(false);
        if (lease is null)
        {
            // Without a majority, nothing is known about the holder.
            var isKnown = await MajorityAnswer.WithinAsync(_answerPatience, leases.ListAsync, cancellationToken).ConfigureAwait(false) is not null;
            yield return new SseItem<HeldEvent>(default, isKnown ? "busy" : "unavailable");
            yield break;
        }

        var id = Guid.NewGuid();
        _held[id] = lease;
        try
        {
            yield return new SseItem<HeldEvent>(new HeldEvent(id, lease.Fence), "held");
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lease.Lost);
            await Task.Delay(Timeout.Infinite, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            yield return new SseItem<HeldEvent>(new HeldEvent(id, lease.Fence), "lost");
        }
        finally
        {
            _held.TryRemove(id, out _);
            await lease.DisposeAsync().ConfigureAwait(false);
        }
    }
}
