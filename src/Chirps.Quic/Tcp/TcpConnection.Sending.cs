using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Sockets;
using Chirps.Quic.Native;

namespace Chirps.Quic.Tcp;

/// <content>Assembling and sending data. On the endpoint's thread.</content>
internal sealed partial class TcpConnection
{
    /// <summary>Maximum encrypted bytes that wait for the system; urgent data waits behind them.</summary>
    private const int WaitingMax = 64 << 10;

    /// <summary>If the system accepts nothing for this long, the waiting datagrams are useless and dropped.</summary>
    private static readonly TimeSpan _stale = TimeSpan.FromMilliseconds(250);

    private static readonly long _pingPeriod = Stopwatch.Frequency / 2;

    private readonly LaneScheduler _ready = new();
    private readonly Queue<TcpStream> _opening = new(); // streams with data to send that wait until the peer allows another one
    private readonly TlsBuffer _frames = new(); // control frames, sent before everything else
    private readonly List<TcpStream> _writable = [];
    private bool _isSending;
    private bool _isSendComplete;
    private bool _isBlocked; // the system accepts no more bytes
    private long _unansweredSince; // since when a ping is unanswered or the system has accepted nothing; 0 when neither is the case
    private long _pinged;
    private long _opened;
    private long _openMax;
    private long _sent; // bytes sent on all streams
    private long _sendMax; // the total that the peer accepts on all streams
    private long _lastSentAt = Environment.TickCount64;
    private long _bytesSent;
    private long _datagramsSent;
    private long _datagramsStale;

    bool IWatched.WantsWrite => _connecting || _isBlocked;

    public void BecameWritable()
    {
        if (_connecting)
        {
            var error = (SocketError)(int)_socket!.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            if (error != SocketError.Success)
            {
                EndBy(new SocketException((int)error));
                return;
            }

            _connecting = false;
            _ = SecureAsync();
            return;
        }

        _isBlocked = false;
        if (_pinged == 0)
        {
            Volatile.Write(ref _unansweredSince, 0);
        }

        Send();
    }

    /// <summary>Encrypts and sends until nothing is left, or the system accepts no more.</summary>
    private void Send()
    {
        if (_isSending || _gone || _socket == null || _connecting)
        {
            return; // if a call is in progress, it checks again
        }

        _isSending = true;
        try
        {
            do
            {
                Compose();
            }
            while (SendOut() && HasMore);
        }
        catch (Exception e) when (IsExpected(e))
        {
            EndBy(e);
        }
        finally
        {
            _isSending = false;
        }

        NotifyWritable();
    }

    /// <summary>Unlike <see cref="ManagedConnection.IsOpen"/>, stays set while a close is only requested.</summary>
    private bool CarriesData => WasConnected && !HasEnded;

    private bool HasMore => _secured && (!_frames.IsEmpty || (CarriesData && (!ProbeQueue.IsEmpty || !DataQueue.IsEmpty || (_ready.Peek() != null && _sent < _sendMax))));

    /// <returns>Whether the system accepted everything.</returns>
    private bool SendOut()
    {
        while (!_pipe.Outgoing.IsEmpty)
        {
            var count = _socket!.Send(_pipe.Outgoing, SocketFlags.None, out var error);
            if (error == SocketError.WouldBlock)
            {
                _isBlocked = true;
                if (_unansweredSince == 0)
                {
                    Volatile.Write(ref _unansweredSince, Stopwatch.GetTimestamp());
                }

                return false;
            }

            if (error != SocketError.Success)
            {
                throw new SocketException((int)error);
            }

            _pipe.Sent(count);
            _lastSentAt = Environment.TickCount64;
            Interlocked.Add(ref _bytesSent, count);
            _endpoint.Counters.Sent(0, count, taken: true);
        }

        if (HasEnded && _secured && _frames.IsEmpty && !_isSendComplete)
        {
            _isSendComplete = true;
            EndSending();
            return false;
        }

        return true;
    }

    /// <summary>Assembles frames and encrypts them.</summary>
    private void Compose()
    {
        while (_secured && _pipe.Outgoing.Length < WaitingMax)
        {
            var buffer = _endpoint.SendBuffer;
            var length = Math.Min(_frames.Content.Length, buffer.Length);
            _frames.Content[..length].CopyTo(buffer);
            _frames.Skip(length);
            if (CarriesData)
            {
                length += ComposeData(buffer.AsSpan(length));
            }

            if (length == 0)
            {
                return;
            }

            if (CarriesData && _pinged == 0 && Stopwatch.GetTimestamp() - _lastPing > _pingPeriod)
            {
                Ping(); // with this data: the answer comes when the peer has read everything before the ping
            }

            // TlsPipe writes into memory, so this call never blocks.
            _tls!.Write(buffer.AsSpan(0, length));
        }
    }

    private int ComposeData(Span<byte> target)
    {
        if (_unansweredSince != 0 && _isBlocked && Stopwatch.GetElapsedTime(_unansweredSince) > _stale)
        {
            DropStale(ProbeQueue);
            DropStale(DataQueue);
        }

        var length = 0;
        while (target.Length - length >= TcpFrame.HeaderBytes + DatagramBytesMax)
        {
            var rest = target[length..];
            var stream = _sent < _sendMax ? (TcpStream?)_ready.Peek() : null;
            switch (_ready.Choose(!ProbeQueue.IsEmpty, !DataQueue.IsEmpty, stream))
            {
                case LaneTurn.Probe:
                    length += ComposeDatagram(ProbeQueue, rest);
                    break;
                case LaneTurn.Data:
                    var size = ComposeDatagram(DataQueue, rest);
                    _ready.ChargeDatagram(size);
                    length += size;
                    break;
                default:
                    if (stream == null)
                    {
                        return length;
                    }

                    length += ComposeStream(stream, rest);
                    break;
            }
        }

        return length;
    }

    /// <summary>Drops the datagrams that waited while the system accepted nothing: they are too late.</summary>
    private void DropStale(DatagramQueue queue)
    {
        while (queue.Peek() != null)
        {
            queue.Pop();
            Interlocked.Increment(ref _datagramsStale);
            _endpoint.Counters.DatagramDropped();
        }
    }

    private int ComposeDatagram(DatagramQueue queue, Span<byte> target)
    {
        var datagram = queue.Peek()!;
        var length = datagram.Length;
        TcpFrame.Write(target, TcpFrameKind.Datagram, length, TcpFrame.NoStream);
        datagram.Buffer.AsSpan(0, length).CopyTo(target[TcpFrame.HeaderBytes..]);
        queue.Pop();
        Interlocked.Increment(ref _datagramsSent);
        return TcpFrame.HeaderBytes + length;
    }

    private unsafe int ComposeStream(TcpStream stream, Span<byte> target)
    {
        if (stream.Id < 0 && !TryNumber(stream))
        {
            return 0;
        }

        const int Vectors = 4;
        var vectors = stackalloc NgVec[Vectors];
        var max = Math.Min(Math.Min(target.Length - TcpFrame.HeaderBytes, TcpFrame.ContentMax), Math.Min(stream.SendMax - stream.Send.Sent, _sendMax - _sent));
        var pieces = stream.Send.Gather(vectors, Vectors, max, out var total, out var end);
        if (total == 0 && !end)
        {
            stream.IsBlocked = stream.Send.HasWork; // until the peer gives credit
            _ready.Remove(stream);
            return 0;
        }

        TcpFrame.Write(target, end ? TcpFrameKind.End : TcpFrameKind.Data, (int)total, stream.Id);
        var at = TcpFrame.HeaderBytes;
        for (var i = 0; i < pieces; i++)
        {
            new ReadOnlySpan<byte>(vectors[i].Base, (int)vectors[i].Length).CopyTo(target[at..]);
            at += (int)vectors[i].Length;
        }

        stream.Send.MarkSent(total, end);
        _sent += total;
        _hasDataAfterPing = true;
        _ready.Charge(stream, at);
        if (stream.Send.Acknowledge(stream.Send.Sent))
        {
            _writable.Add(stream);
        }

        if (stream.Send.HasWork)
        {
            _ready.Rotate(stream);
        }
        else
        {
            _ready.Remove(stream);
        }

        if (end)
        {
            EndIfDone(stream);
        }

        return at;
    }

    /// <summary>Assigns the id of a stream, which the peer learns with its first bytes.</summary>
    private bool TryNumber(TcpStream stream)
    {
        if (_opened >= _openMax)
        {
            stream.IsBlocked = true;
            _opening.Enqueue(stream);
            _ready.Remove(stream);
            return false;
        }

        stream.SendMax = _peerStreamWindow;
        stream.SetId((_opened++ * 2) + (IsOutgoing ? 0 : 1));
        _numbered.Add(stream.Id, stream);
        return true;
    }

    /// <summary>Adds a control frame, which is sent before everything else. Call <see cref="Send"/> after it.</summary>
    private void QueueControlFrame(TcpFrameKind kind, ReadOnlySpan<byte> content, long stream = TcpFrame.NoStream)
    {
        var target = _frames.Room(TcpFrame.HeaderBytes + content.Length);
        TcpFrame.Write(target, kind, content.Length, stream);
        content.CopyTo(target[TcpFrame.HeaderBytes..]);
        _frames.Add(TcpFrame.HeaderBytes + content.Length);
    }

    private void QueueControlFrame(TcpFrameKind kind, ulong value, long stream = TcpFrame.NoStream)
    {
        Span<byte> content = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(content, value);
        QueueControlFrame(kind, content, stream);
    }

    private void Ping()
    {
        if (_pinged == 0)
        {
            _pinged = _lastPing = Stopwatch.GetTimestamp();
            Volatile.Write(ref _unansweredSince, _pinged);
            QueueControlFrame(TcpFrameKind.Ping, (ulong)_pinged);
            (_pingedConfirmation, _nextConfirmation, _hasDataAfterPing) = (_nextConfirmation, null, false);
        }
    }

    /// <summary>Notifies owners whose refused writes would fit now.</summary>
    private void NotifyWritable()
    {
        while (_writable.Count > 0)
        {
            var stream = _writable[^1];
            _writable.RemoveAt(_writable.Count - 1);
            if (stream.IsOpen)
            {
                InvokeHandler((handler, _) => handler.StreamWritable(stream));
            }
        }
    }
}
