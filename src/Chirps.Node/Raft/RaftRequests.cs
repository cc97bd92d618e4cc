using Chirps.Engine.Membership;
using Chirps.Node.Requests;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Raft;

/// <summary>Turns the ways in which a request of a group can end into its <see cref="RaftAnswer"/>.</summary>
internal sealed class RaftRequests(int max, TimeProvider clock, ILogger log) : IDisposable
{
    private static readonly TimeSpan _deadlineMax = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly RequestTable<Pending> _table = new(
        max,
        expired: static pending => pending.TrySetResult(new RaftAnswer(RaftOutcome.DeadlinePassed)),
        stopped: static pending => pending.TrySetResult(new RaftAnswer(RaftOutcome.Closed)),
        log,
        clock);

    /// <summary>Sends a request with a new correlation number, and waits for the answer.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The deadline is negative, or longer than a timer supports.</exception>
    public async ValueTask<RaftAnswer> AskAsync(MemberId peer, ulong group, TimeSpan deadline, Func<ulong, RaftSend> send, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(deadline, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(deadline, _deadlineMax);
        cancellationToken.ThrowIfCancellationRequested();
        var pending = new Pending(group);
        var correlation = _table.Add(pending, peer, DeadlineTimer.After(deadline));
        try
        {
            var isSent = correlation != 0 && send(correlation) == RaftSend.Taken;

            // Not WaitAsync, which would need the thread pool.
            using var canceling = cancellationToken.UnsafeRegister(static (pending, token) => ((Pending)pending!).TrySetCanceled(token), pending);
            return isSent ? await pending.Task.ConfigureAwait(WorkThread.IsCurrent) : new RaftAnswer(RaftOutcome.NotSent);
        }
        finally
        {
            _table.Take(correlation);
        }
    }

    /// <summary>Handles an answer. Ignores late answers and those from other peers or groups.</summary>
    public void Answered(MemberId from, in RaftFrame frame)
    {
        if (_table.Find(frame.Correlation, from) is { } pending && pending.Group == frame.Group)
        {
            pending.TrySetResult(frame.Kind == RaftFrameKind.Answer ? new RaftAnswer(RaftOutcome.Answered, frame.Message) : new RaftAnswer(RaftOutcome.NoGroup));
        }
    }

    /// <summary>Completes the requests of a write that was not sent.</summary>
    public void NotSent(ReadOnlyMemory<byte> frames)
    {
        while (RaftFrame.TryRead(ref frames, out var frame))
        {
            if (frame.Kind is RaftFrameKind.Request or RaftFrameKind.Snapshot && _table.Take(frame.Correlation) is { } pending)
            {
                pending.TrySetResult(new RaftAnswer(RaftOutcome.NotSent));
            }
        }
    }

    /// <summary>Completes all requests, and rejects new ones.</summary>
    public void Dispose() => _table.Dispose();

    private sealed class Pending(ulong group) : TaskCompletionSource<RaftAnswer>(TaskCreationOptions.RunContinuationsAsynchronously), INumberedRequest
    {
        public ulong Number { get; set; }

        public ulong Group => group;
    }
}
