using System.Collections.Concurrent;
using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Node;

namespace Chirps.Channels.Publishing;

/// <summary>
/// Sends durable messages to nodes. A node that this process has never seen may have stopped before it started. Its inbox tells it from a mistyped name, so its messages wait, in order,
/// until the store has answered. Thread-safe.
/// </summary>
internal sealed class AbsentTargets(INodeContext node)
{
    /// <summary>At this many nodes with an inbox, they are forgotten and looked up again.</summary>
    private const int FoundMax = 10_000;

    /// <summary>What a waiting message takes besides its payload, in bytes.</summary>
    private const int MessageBytes = 1024;

    private static readonly long _waitingBytesMax = MemoryShare.AtMost(64 * 1024 * 1024);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<MemberId, bool> _found = new();

    /// <summary>For each node with waiting messages: completes when the last one is passed on, with the result of the lookup.</summary>
    private readonly ConcurrentDictionary<MemberId, Task<FailureReason>> _last = new();

    private long _waitingBytes;

    public ValueTask<SendResult> SendAsync(ChannelBackend backend, MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
    {
        var isKnown = node.Membership.TryGet(target, out _) || _found.ContainsKey(target);
        if (isKnown && !_last.ContainsKey(target))
        {
            return backend.PublishAsync(DurableChannels.Inbox(target), target, payload, topic, settings, cancellationToken);
        }

        return Volatile.Read(ref _waitingBytes) > _waitingBytesMax
            ? ValueTask.FromResult(SendResult.Rejected(FailureReason.QueueFull))
            : WaitAndSendAsync(backend, target, payload.ToArray(), topic, settings, cancellationToken);
    }

    private async ValueTask<SendResult> WaitAndSendAsync(ChannelBackend backend, MemberId target, byte[] payload, string topic, SendSettings settings, CancellationToken cancellationToken)
    {
        var passed = new TaskCompletionSource<FailureReason>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<FailureReason>? before;
        lock (_gate)
        {
            _last.TryGetValue(target, out before);
            _last[target] = passed.Task;
        }

        var reason = FailureReason.NotConnected;
        ValueTask<SendResult> sending;
        Interlocked.Add(ref _waitingBytes, payload.Length + MessageBytes);
        try
        {
            reason = await (before ?? LookUpAsync(backend, target)).ConfigureAwait(false);
            var isKnown = reason == FailureReason.None || node.Membership.TryGet(target, out _);
            sending = isKnown ? backend.PublishAsync(DurableChannels.Inbox(target), target, payload, topic, settings, cancellationToken) : new(SendResult.Rejected(reason));
        }
        finally
        {
            Interlocked.Add(ref _waitingBytes, -(payload.Length + MessageBytes));
            lock (_gate)
            {
                _last.TryRemove(KeyValuePair.Create(target, passed.Task));
            }

            passed.SetResult(reason);
        }

        return await sending.ConfigureAwait(false);
    }

    /// <summary>Returns why a node gets no messages, if there is a reason. Starts no store.</summary>
    private async Task<FailureReason> LookUpAsync(ChannelBackend backend, MemberId target)
    {
        _ = await backend.DiscoverAsync(CancellationToken.None).ConfigureAwait(false);
        if (!backend.IsOpen)
        {
            return FailureReason.UnknownNode;
        }

        try
        {
            var store = backend.Link.Required().WithTimeout(backend.RequestTimeout);
            if (await store.DescribeAsync(DurableChannels.Inbox(target), ExactEnds.None, CancellationToken.None).ConfigureAwait(false) is null)
            {
                return FailureReason.UnknownNode;
            }
        }
        catch (StoreException)
        {
            // The name may be mistyped, so the outbox must not accept the message.
            return FailureReason.NotConnected;
        }

        if (_found.Count >= FoundMax)
        {
            _found.Clear();
        }

        _found[target] = true;
        return FailureReason.None;
    }
}
