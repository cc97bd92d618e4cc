using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Requests;

/// <summary>The requests of this node that wait for their answers, by their numbers. Thread-safe.</summary>
/// <remarks>
/// Five events can end a request, in any order: its answer, the failure of its message, the end of the target's process, its deadline, and its cancellation. The first one removes the request
/// from this table, and the others find nothing.
/// </remarks>
internal sealed class PendingRequests : IDisposable
{
    /// <summary>How long after its deadline a send may still report whether the request was sent.</summary>
    private const long SendResultMilliseconds = 200;

    private static readonly RequestAnswer _deadlinePassed = new(RequestOutcome.DeadlinePassed, true);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, Entry> _entries = [];
    private readonly DeadlineTimer _timer;
    private bool _isDisposed;

    public PendingRequests(ILogger log) => _timer = new DeadlineTimer(Expire, log);

    private enum Stage : byte
    {
        /// <summary>It is not known yet whether the target supports requests.</summary>
        Unsent,

        Sending,

        /// <summary>The deadline has passed before the result of the send is known.</summary>
        Overdue,

        Delivered,
    }

    /// <summary>Adds a request that is not sent yet.</summary>
    public void Add(PendingRequest request)
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                request.Complete(new RequestAnswer(RequestOutcome.NotSent, false, FailureReason.Stopping));
                return;
            }

            _entries.Add(request.Number, new Entry { Request = request, Deadline = DeadlineTimer.Never });
        }
    }

    /// <summary>Records that a request is about to be sent to a process of its target, and starts its time.</summary>
    /// <returns><see langword="false"/> if the request has ended.</returns>
    public bool TryBeginSend(ulong number, ulong generation, TimeSpan timeout)
    {
        lock (_gate)
        {
            ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, number);
            if (Unsafe.IsNullRef(ref entry))
            {
                return false;
            }

            (entry.Stage, entry.Generation, entry.Deadline) = (Stage.Sending, generation, DeadlineTimer.After(timeout));
            _timer.Add(entry.Deadline);
            return true;
        }
    }

    /// <summary>Processes the result of a request's message. The answer may have arrived before it.</summary>
    public void EndSend(ulong number, in SendResult result)
    {
        if (RequestAnswer.OfFailedSend(result) is { } failure)
        {
            TryComplete(number, failure);
            return;
        }

        lock (_gate)
        {
            ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, number);
            if (Unsafe.IsNullRef(ref entry))
            {
                return;
            }

            if (entry.Stage == Stage.Overdue)
            {
                TryComplete(number, _deadlinePassed);
            }
            else
            {
                entry.Stage = Stage.Delivered;
            }
        }
    }

    /// <summary>Ends a request with an answer, but only with one from the node that was asked, because numbers can be guessed.</summary>
    /// <returns>Whether the requester has taken over the answer's message.</returns>
    public bool TryAnswer(ulong number, MemberId from, in RequestAnswer answer)
    {
        PendingRequest request;
        lock (_gate)
        {
            if (!_entries.TryGetValue(number, out var entry) || entry.Request.Target != from)
            {
                return false;
            }

            request = entry.Request;
            _entries.Remove(number);
        }

        // Outside the lock: this may wake a thread, which then sends its next request.
        request.Complete(answer);
        return true;
    }

    /// <summary>Ends a request; see <see cref="PendingRequest.Complete"/>.</summary>
    /// <returns><see langword="false"/> if it has ended before.</returns>
    public bool TryComplete(ulong number, RequestAnswer? answer)
    {
        lock (_gate)
        {
            var isPending = _entries.Remove(number, out var entry);
            entry.Request?.Complete(answer);
            return isPending;
        }
    }

    /// <summary>Ends the requests to processes that are gone.</summary>
    /// <param name="node">Has the members. They are read under the lock, so that they are at least as new as the generation of each request.</param>
    public void FailGone(IMeshNode node)
    {
        lock (_gate)
        {
            var view = node.Membership;
            foreach (var (number, entry) in _entries)
            {
                var isRunning = view.TryGet(entry.Request.Target, out var member) && member.IsPresent && member.Generation.Value == entry.Generation;
                if (!isRunning && entry.Stage != Stage.Unsent)
                {
                    TryComplete(number, new RequestAnswer(RequestOutcome.NodeDead, true, FailureReason.NodeDead));
                }
            }
        }
    }

    /// <summary>Ends all requests and refuses later ones, because no answer can arrive.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer.Dispose();
            foreach (var (number, entry) in _entries)
            {
                TryComplete(number, new RequestAnswer(RequestOutcome.NotSent, entry.Stage != Stage.Unsent, FailureReason.Stopping));
            }
        }
    }

    private void Expire()
    {
        lock (_gate)
        {
            var (now, earliest) = (Environment.TickCount64, DeadlineTimer.Never);
            foreach (var number in _entries.Keys)
            {
                ref var entry = ref CollectionsMarshal.GetValueRefOrNullRef(_entries, number);
                if (entry.Deadline <= now && entry.Stage == Stage.Sending)
                {
                    // The send ends at the same deadline, and knows whether the request was sent at all.
                    (entry.Stage, entry.Deadline) = (Stage.Overdue, now + SendResultMilliseconds);
                }

                if (entry.Deadline <= now)
                {
                    TryComplete(number, _deadlinePassed);
                }
                else
                {
                    earliest = Math.Min(earliest, entry.Deadline);
                }
            }

            _timer.Restart(earliest);
        }
    }

    private struct Entry
    {
        public PendingRequest Request;
        public ulong Generation;
        public long Deadline;
        public Stage Stage;
    }
}
