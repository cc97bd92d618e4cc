using System.Runtime.InteropServices;
using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <content>Opening, updating and ending streams.</content>
internal sealed unsafe partial class QuicConnection
{
    // A new stream waits in one of the queues until the peer's limit allows it. Then ngtcp2 assigns its id, and it moves to _streams.
    // _ready holds the streams with data to send. _dirty is a lock-free stack of the streams that callers have changed.
    private readonly StreamQueue _opening = new();
    private readonly StreamQueue _openingEarly = new();
    private readonly HashSet<QuicStream> _streams = [];
    private readonly LaneScheduler _ready = new();
    private QuicStream? _dirty;

    private bool _openBlocked;
    private List<QuicStream>? _closedStreams; // ended under the gate by a thread that may not call the handler; the endpoint's thread reports them

    /// <summary>Marks a stream as changed, and signals the connection. Any thread.</summary>
    internal void MarkDirty(QuicStream stream)
    {
        if (!stream.TryMarkDirty())
        {
            // The caller that marked it signals, and the turn that follows sees this change too.
            _endpoint.Bursts.AddJoined();
            return;
        }

        QuicStream? first;
        do
        {
            first = Volatile.Read(ref _dirty);
            stream.NextDirty = first;
        }
        while (Interlocked.CompareExchange(ref _dirty, stream, first) != first);

        Signal();
    }

    /// <summary>Lets the bytes of a stream leave with the acknowledgement of the packets that were just received, which may itself wait for data.</summary>
    internal void MarkDirtyDelayed(QuicStream stream)
    {
        if (_gate.IsHeldByCurrentThread && _hasReceivedData && stream.Id >= 0 && (_delayed is null || _delayed == stream))
        {
            _delayed = stream;
        }
        else
        {
            MarkDirty(stream);
        }
    }

    private QuicStream NewStream(int priority) => new(this, priority, _options.StreamSendLimitBytes, _endpoint.Blocks);

    /// <summary>Opens the waiting streams in order, as far as the peer's limit allows.</summary>
    private void OpenWaiting()
    {
        OpenWaiting(_openingEarly);
        if (_handshakeDone)
        {
            OpenWaiting(_opening);
        }
    }

    private void OpenWaiting(StreamQueue waiting)
    {
        while (waiting.TryPeek(out var stream))
        {
            if (stream.IsClosed)
            {
                waiting.TryDequeue(out _); // reset before it had an id
                continue;
            }

            if (_openBlocked)
            {
                return;
            }

            var handle = GCHandle.Alloc(stream);
            long id;
            var error = Ngtcp2.OpenStream(_native, &id, (void*)GCHandle.ToIntPtr(handle));
            if (error != 0)
            {
                handle.Free();
                _openBlocked = error == NgError.StreamIdBlocked;
                if (!_openBlocked)
                {
                    _failure = error;
                    Volatile.Write(ref _work, 1);
                }

                return;
            }

            waiting.TryDequeue(out _);
            stream.Handle = handle;
            stream.SetId(id);
            _streams.Add(stream);
            Refresh(stream);
        }
    }

    /// <summary>Applies what callers changed in streams. Not while a packet is open, when ngtcp2 allows only write calls.</summary>
    private void DrainDirty()
    {
        if (Volatile.Read(ref _dirty) == null)
        {
            return;
        }

        var stream = Interlocked.Exchange(ref _dirty, null);
        while (stream != null)
        {
            var next = stream.NextDirty;
            stream.NextDirty = null;
            // Cleared before the state is read: if a caller changes it after that, the stream is added again.
            stream.ClearDirty();
            if (stream.Id >= 0)
            {
                Refresh(stream);
            }
            else if (stream.IsReset)
            {
                EndStream(stream);
            }

            stream = next;
        }
    }

    private void Refresh(QuicStream stream)
    {
        if (stream.IsClosed)
        {
            return;
        }

        _lastUse = _lastTime;
        if (stream.TryTakeReset(out var code))
        {
            _ready.Remove(stream);
            stream.Send.Abandon();
            var error = Ngtcp2.ShutdownStream(_native, 0, stream.Id, code);
            if (error != 0 && error != NgError.StreamNotFound)
            {
                _failure = error;
                Volatile.Write(ref _work, 1);
            }

            return;
        }

        var credit = stream.TakeCredit();
        if (credit > 0)
        {
            _ = Ngtcp2.ExtendMaxStreamOffset(_native, stream.Id, (ulong)credit);
            if (_options.SharedWindow)
            {
                Ngtcp2.ExtendMaxOffset(_native, (ulong)credit);
            }
            else
            {
                GrowWindow(stream, (int)Math.Min(credit, int.MaxValue));
            }
        }

        if (!stream.IsBlocked && stream.Send.HasWork)
        {
            _ready.Add(stream, stream.Priority);
        }
    }

    /// <summary>Removes a stream that has ended, and reports it as closed.</summary>
    private void EndStream(QuicStream stream)
    {
        _ready.Remove(stream);
        _streams.Remove(stream);
        if (stream.Uncredited > 0 && _options.SharedWindow)
        {
            Ngtcp2.ExtendMaxOffset(_native, (ulong)stream.Uncredited); // otherwise the unread bytes would reduce the connection's window permanently
            stream.Uncredited = 0;
        }

        stream.Send.Close();
        if (stream.Handle.IsAllocated)
        {
            stream.Handle.Free();
        }

        if (_endpoint.IsEndpointThread)
        {
            ReportClosed(stream);
        }
        else
        {
            (_closedStreams ??= []).Add(stream);
            Volatile.Write(ref _work, 1);
        }
    }

    private void ReportClosedStreams()
    {
        if (_closedStreams is { } closed)
        {
            _closedStreams = null;
            foreach (var stream in closed)
            {
                ReportClosed(stream);
            }
        }
    }

    private void ReportClosed(QuicStream stream)
    {
        if (stream.TryClose())
        {
            try
            {
                _handler.StreamClosed(stream);
            }
            catch (Exception e)
            {
                HandlerFailed(e);
            }
        }
    }

    /// <summary>Reports every stream as closed when the connection ends.</summary>
    private void CloseAllStreams()
    {
        ReportClosedStreams();
        foreach (var stream in _streams)
        {
            ReportClosed(stream);
        }

        while (_opening.TryDequeue(out var waiting) || _openingEarly.TryDequeue(out waiting))
        {
            ReportClosed(waiting);
        }
    }

    private void FreeStreams()
    {
        foreach (var stream in _streams)
        {
            stream.TryClose();
            stream.Send.Close();
            if (stream.Handle.IsAllocated)
            {
                stream.Handle.Free();
            }
        }

        _streams.Clear();
        while (_opening.TryDequeue(out var waiting) || _openingEarly.TryDequeue(out waiting))
        {
            waiting.TryClose();
            waiting.Send.Close();
        }
    }
}
