using System.Diagnostics;

namespace Chirps.Base;

/// <content>The timers of <see cref="Clock"/>. The lock guards all their state.</content>
internal sealed partial class WorkThread
{
    // Ordered by the time they are due. A list can be changed without an allocation, and few timers are set at a time.
    private readonly LinkedList<Alarm> _alarms = [];
    private bool _isAlarmsTurn;

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <returns>The time until the next timer is due; <see langword="null"/> if none is set.</returns>
    private int? MillisecondsToAlarm() => _alarms.First is { Value.Due: var due } ? (int)Math.Clamp(Math.Ceiling((due - Now).TotalMilliseconds), 0, int.MaxValue) : null;

    private (SendOrPostCallback, object?) TakeAlarm()
    {
        var alarm = _alarms.First!.Value;
        Set(alarm, alarm.Period > TimeSpan.Zero ? alarm.Period : Timeout.InfiniteTimeSpan);
        return (alarm.Callback, alarm.State);
    }

    private void Set(Alarm alarm, TimeSpan delay)
    {
        alarm.Place.List?.Remove(alarm.Place);
        if (delay == Timeout.InfiniteTimeSpan)
        {
            return;
        }

        // Timeouts are mostly set in the order in which they end, and periodic timers are due soon. So search from the nearer end.
        alarm.Due = Now + delay;
        if (_alarms.Last is not { } last || last.Value.Due <= alarm.Due)
        {
            _alarms.AddLast(alarm.Place);
        }
        else if (last.Value.Due - alarm.Due < delay)
        {
            while (last.Previous?.Value.Due > alarm.Due)
            {
                last = last.Previous;
            }

            _alarms.AddBefore(last, alarm.Place);
        }
        else
        {
            var later = _alarms.First!;
            while (later.Value.Due <= alarm.Due)
            {
                later = later.Next!;
            }

            _alarms.AddBefore(later, alarm.Place);
        }
    }

    private sealed class ThreadClock(WorkThread thread) : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var alarm = new Alarm(thread, callback.Invoke, state);
            alarm.Change(dueTime, period);
            return alarm;
        }
    }

    private sealed class Alarm : ITimer
    {
        private readonly WorkThread _thread;
        private bool _isDisposed;

        public Alarm(WorkThread thread, SendOrPostCallback callback, object? state) => (_thread, Callback, State, Place) = (thread, callback, state, new(this));

        public SendOrPostCallback Callback { get; }

        public object? State { get; }

        public LinkedListNode<Alarm> Place { get; }

        public TimeSpan Due { get; set; }

        public TimeSpan Period { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_thread._gate)
            {
                if (_isDisposed)
                {
                    return false;
                }

                Period = period;
                _thread.Set(this, dueTime);
                if (_thread._alarms.First == Place)
                {
                    _thread.Wake();
                }

                return true;
            }
        }

        public void Dispose()
        {
            lock (_thread._gate)
            {
                _isDisposed = true;
                Place.List?.Remove(Place);
            }
        }

        /// <summary>Also waits for a running call.</summary>
        public ValueTask DisposeAsync()
        {
            Dispose();
            var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _thread.Post(reached.SetResult);
            return new(reached.Task);
        }
    }
}
