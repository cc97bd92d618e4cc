using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Client;

internal sealed partial class IggyConnection
{
    private const int SliceBytes = 256 * 1024;

    /// <summary>Writes queued requests. The request that finds no active writer schedules this work item.</summary>
    void IThreadPoolWorkItem.Execute() => _ = FlushAsync();

    private async Task FlushAsync()
    {
        try
        {
            while (TrySwap())
            {
                // On a slow network, a large write takes longer than a server may be silent. Its slices show that the server still reads.
                var rest = _writing.Memory;
                for (; rest.Length > SliceBytes; rest = rest[SliceBytes..])
                {
                    await _stream.WriteAsync(rest[..SliceBytes], _stop.Token).ConfigureAwait(false);
                    Volatile.Write(ref _lastProgress, _options.Time.GetTimestamp());
                }

                await _stream.WriteAsync(rest, _stop.Token).ConfigureAwait(false);
                _writing.Clear();
            }
        }
        catch (Exception failure)
        {
            Fail(failure);
            lock (_gate)
            {
                FreeBuffers();
            }
        }
    }

    /// <summary>Swaps the buffers to write what is queued. If nothing is queued, the next request schedules a new work item.</summary>
    private bool TrySwap()
    {
        TaskCompletionSource? room;
        lock (_gate)
        {
            if (_failure is not null)
            {
                FreeBuffers();
                return false;
            }

            if (_filling.Length == 0)
            {
                _flushing = false;
                return false;
            }

            if (_writing.Capacity > KeepBytesMax)
            {
                _writing.Dispose();
                _writing = new WireBuffer();
            }

            (_filling, _writing) = (_writing, _filling);

            // From here on, these requests may reach the server. If the connection is lost now, their outcome is unknown.
            _written = _numbers;
            room = _room;
            _room = null;
        }

        room?.TrySetResult();
        return true;
    }

    private long SilenceEnd(long now) => now + Ticks(_options.RequestTimeout);

    private long Ticks(TimeSpan span) => (long)(span.TotalSeconds * _options.Time.TimestampFrequency);

    private void Arm(long now, long at)
    {
        at = Math.Min(at, Source is null ? long.MaxValue : now + Ticks(SourceAddress.CheckInterval));
        if (at < _timerAt)
        {
            _timerAt = at;
            var seconds = Math.Max(0, (double)(at - now) / _options.Time.TimestampFrequency);
            _timer.Change(TimeSpan.FromMilliseconds(Math.Ceiling(seconds * 1000)), Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>
    /// Fails requests whose deadline has passed. Ends the connection if the server has sent nothing for a whole timeout while
    /// requests were outstanding.
    /// </summary>
    private void CheckDeadlines()
    {
        var silent = false;
        lock (_gate)
        {
            if (_failure is not null)
            {
                return;
            }

            var now = _options.Time.GetTimestamp();
            var next = long.MaxValue;
            for (var index = 0; index < _pending.Count; index++)
            {
                var pending = _pending[index];
                if (pending.IsWaiting && pending.Deadline <= now)
                {
                    // The request stays in the queue: its response may still arrive and must not be matched to the next request.
                    pending.GiveUp(IggyException.Late(pending.Command, pending.Number <= _written));
                }
                else if (pending.IsWaiting)
                {
                    next = Math.Min(next, pending.Deadline);
                }
            }

            _timerAt = long.MaxValue;
            if (_pending.Count > 0)
            {
                // Silence is measured from the last progress or from the start of the oldest outstanding request, whichever is later: an idle
                // connection is not a silent server.
                var silenceEnd = SilenceEnd(Math.Max(_pending[0].Begun, LastProgress));
                silent = silenceEnd <= now;
                Arm(now, Math.Min(next, silenceEnd));
            }
        }

        if (silent)
        {
            Fail(new TimeoutException($"The server sent nothing for {_options.RequestTimeout.TotalSeconds} s while requests were outstanding."));
        }
        else if (_options.Time.GetElapsedTime(LastProgress) >= SourceAddress.CheckInterval && Source?.IsGone() == true)
        {
            Fail(new IOException($"This machine no longer has the address {Source.Address}, from which it had connected."));
        }
    }
}
