using Chirps.Engine.Membership;
using Chirps.Node.Interest;
using Chirps.Node.Links;

namespace Chirps.Node;

/// <summary>Collects the results of the copies of one message. Pooled, so that the number of members causes no allocation.</summary>
/// <remarks>The sender adds the copies and then calls <see cref="FinishAsync"/>. Results arrive on any thread.</remarks>
internal sealed class FanOut : ISendListener
{
    // Each result subtracts one, and the sender adds the number of copies when it has sent all. So it is 0 again only after both.
    private int _pending;

    private int _notAccepted;
    private MemberId[] _members = [];
    private List<(MemberId Member, SendResult Result)>? _failed;
    private (MemberId Member, SendResult Result)[]? _results;
    private Exception? _exception;
    private IDisposable? _buffer;
#pragma warning disable CA1859 // its type differs between uses
    private ICompletion? _completion;
#pragma warning restore CA1859

    private FanOut()
    {
    }

    private interface ICompletion
    {
        void Complete(FanOut fanOut);
    }

    /// <summary>The id of all copies.</summary>
    public Guid Id { get; private set; }

    /// <summary>The number of copies.</summary>
    public int Count { get; private set; }

    /// <summary>The number of copies that were delivered or sent.</summary>
    public int Accepted => Count - _notAccepted;

    /// <summary>The copies that were not, except those for members without a subscriber; <see langword="null"/> if there are none, or if all results are kept.</summary>
    public IEnumerable<(MemberId Member, SendResult Result)>? Failed => _failed;

    /// <summary>The result for each other member. Only if they are kept, see <see cref="Rent"/>.</summary>
    public IReadOnlyList<(MemberId Member, SendResult Result)> Results => _results!;

    /// <summary>Is told of each copy that may not have reached a subscriber. Set it before the first copy is sent.</summary>
    public MissedEmits? Missed { get; set; }

    /// <param name="id">The id of all copies.</param>
    /// <param name="members">The members by the index of their copy: the other ones, and then this node.</param>
    /// <param name="keepsResults">Whether each other member gets a copy, whose result is kept. Otherwise results are only counted.</param>
    public static FanOut Rent(Guid id, MemberId[] members, bool keepsResults)
    {
        var fanOut = Pool<FanOut>.Rent() ?? new FanOut();
        (fanOut.Id, fanOut._members, fanOut._results) = (id, members, keepsResults ? new (MemberId, SendResult)[members.Length - 1] : null);
        return fanOut;
    }

    /// <summary>Counts a copy that is sent with this object as its listener.</summary>
    public void CountSent() => Count++;

    /// <summary>Adds a copy whose send has returned a task.</summary>
    public void Add(int index, in ValueTask<SendResult> send)
    {
        CountSent();
        this.Follow(index, send);
    }

    /// <summary>Makes the call fail, once the copies that were added no longer need the payload.</summary>
    public void Fail(Exception exception) => Interlocked.CompareExchange(ref _exception, exception, null);

    /// <summary>Waits for all copies. This object must not be used afterwards.</summary>
    /// <param name="summarize">Creates the result. May run on the transport's thread.</param>
    /// <param name="buffer">Holds the payload; disposed when no copy needs it.</param>
    public ValueTask<T> FinishAsync<T>(Func<FanOut, T> summarize, IDisposable? buffer)
    {
        _buffer = buffer;
        if (Volatile.Read(ref _pending) == -Count && _exception is null)
        {
            var result = summarize(this);
            Return();
            return new ValueTask<T>(result);
        }

        var completion = new Completion<T>(summarize);
        _completion = completion;
        AddPending(Count);
        return new ValueTask<T>(completion.Task);
    }

    void ISendListener.Settled(int index, in SendResult result, bool isLaneLocked)
    {
        if (_results is not null)
        {
            _results[index] = (_members[index], result);
        }

        if (result.Outcome is not (Outcome.Delivered or Outcome.Sent))
        {
            Interlocked.Increment(ref _notAccepted);
            if (_results is null && result.Reason != FailureReason.NoSubscriber)
            {
                Missed?.NotDelivered(_members[index]);
                var failed = LazyInitializer.EnsureInitialized(ref _failed, static () => []);
                lock (failed)
                {
                    failed.Add((_members[index], result));
                }
            }
        }

        AddPending(-1);
    }

    void ISendListener.Failed(int index, Exception exception)
    {
        Missed?.NotDelivered(_members[index]);
        Fail(exception);
        AddPending(-1);
    }

    private void AddPending(int count)
    {
        if (Interlocked.Add(ref _pending, count) == 0)
        {
            _completion!.Complete(this);
        }
    }

    private void Return()
    {
        _buffer?.Dispose();
        (_pending, _notAccepted, Count, _failed, _results, _exception, _buffer, _completion, Missed) = (0, 0, 0, null, null, null, null, null, null);
        Pool<FanOut>.Return(this);
    }

    /// <summary>A task, and not a pooled source, so that callers may await the result twice or never.</summary>
    private sealed class Completion<T>(Func<FanOut, T> summarize) : TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously), ICompletion
    {
        public void Complete(FanOut fanOut)
        {
            if (fanOut._exception is { } exception)
            {
                fanOut.Return();
                this.SetFailure(exception);
                return;
            }

            var result = summarize(fanOut);
            fanOut.Return();
            SetResult(result);
        }
    }
}
