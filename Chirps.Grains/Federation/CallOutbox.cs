using Chirps.Engine.Membership;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.Federation;

/// <summary>Queues the frames for one node and sends them in batches, because under load a message costs more than a call.</summary>
/// <param name="links">Is notified of messages that were not delivered.</param>
/// <param name="peer">The node.</param>
/// <param name="topic"><see cref="Topics.Calls"/> or <see cref="Topics.CallResults"/>. They are separate because a node that refuses calls still accepts results.</param>
/// <param name="deadline">How long to try to deliver a message.</param>
internal sealed class CallOutbox(CallLinks links, MemberId peer, string topic, TimeSpan deadline) : IGuardedWork, IDisposable
{
    /// <summary>The maximum length of a message with several frames. A single frame may be longer.</summary>
    private const int MessageBytes = 64 * 1024;

    /// <summary>The limit for bytes that have not been passed to the transport yet. The transport has its own limits, in section <c>Chirps:Limits</c>.</summary>
    private const int WaitingBytesMax = 16 << 20;

    private readonly SendSettings _settings = new(deadline) { ContinuesInline = true, IsAnswer = topic == Topics.CallResults };
    private readonly Lock _gate = new();
    private readonly Queue<PooledBytes> _closed = new();
    private PooledBytes? _open;
    private int _waitingBytes;
    private bool _isScheduled;

    /// <summary>Adds a frame.</summary>
    /// <param name="kind">The kind of the frame.</param>
    /// <param name="number">The number of the call.</param>
    /// <param name="body">The body. It is copied before this method returns.</param>
    /// <param name="isAlone">Whether no other frame is expected soon. The frame is then sent immediately on the current thread.</param>
    /// <returns><see langword="false"/> if the outbox is full.</returns>
    public bool TryAdd(CallFrameKind kind, ulong number, ReadOnlySpan<byte> body, bool isAlone)
    {
        lock (_gate)
        {
            if (_waitingBytes > 0 && _waitingBytes + body.Length > WaitingBytesMax)
            {
                return false;
            }

            if (_open is { } open && open.Written.Length + body.Length > MessageBytes)
            {
                _closed.Enqueue(open);
                _open = null;
            }

            if (_open is null)
            {
                _open = new PooledBytes();
                CallFrame.Begin(_open, links.Self);
            }

            CallFrame.Write(_open, kind, number, body);
            _waitingBytes += body.Length;
            if (_isScheduled)
            {
                return true;
            }

            _isScheduled = true;
        }

        if (isAlone)
        {
            Run();
        }
        else
        {
            // The global queue runs this after the work that is already queued, which may add frames to the message.
            GuardedWork.Queue(this);
        }

        return true;
    }

    ILogger IGuardedWork.Log => links.Node.Log;

    public void Run()
    {
        while (true)
        {
            PooledBytes? next;
            lock (_gate)
            {
                if (!_closed.TryDequeue(out next))
                {
                    (next, _open) = (_open, null);
                }

                if (next is null)
                {
                    (_isScheduled, _waitingBytes) = (false, 0);
                    return;
                }

                _waitingBytes = Math.Max(0, _waitingBytes - next.Written.Length);
            }

            // Not awaited: the transport's lane preserves the order.
            _ = SendAsync(next);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _open?.Dispose();
            _open = null;
        }
    }

    private async Task SendAsync(PooledBytes message)
    {
        var sent = await links.Node.SendAsync(peer, message.Written, Profile.Control, topic, _settings).ConfigureAwait(false);
        if (sent.Outcome != Outcome.Delivered)
        {
            // Leave the transport's thread, because the calls may be sent to other nodes.
            await Task.Yield();
            links.NotDelivered(peer, topic, message.Written.Span, sent);
        }

        message.Dispose();
    }
}
