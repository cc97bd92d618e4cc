using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Sockets;
using Chirps.Quic.SystemQuic;

namespace Chirps.Quic.Tcp;

/// <content>Handling of received data. On the endpoint's thread.</content>
internal sealed partial class TcpConnection
{
    private const int ReadBytes = 64 << 10;
    private const ulong ProtocolViolation = 10; // RFC 9000 section 20.1

    private readonly Dictionary<long, TcpStream> _numbered = [];
    private int _peerStreamWindow;
    private long _peerOpened;
    private long _peerClosed;
    private long _peerOpenMax;
    private long _credited; // bytes of all streams for which the peer has got credit back
    private long _granted; // the total that the peer may send on all streams
    private long _windowsGrown;
    private long _lastReceivedAt = Environment.TickCount64;
    private long _lastPing;
    private long _latestRtt;
    private long _minRtt;
    private long _smoothedRtt;
    private long _bytesReceived;
    private long _datagramsReceived;

    bool IWatched.WantsRead => !_connecting;

    public void BecameReadable()
    {
        if (_isUnknown && TryHandOver())
        {
            return;
        }

        var room = _pipe.Room(ReadBytes);
        var count = _socket!.Receive(room, SocketFlags.None, out var error);
        if (error == SocketError.WouldBlock)
        {
            return;
        }

        if (HasEnded)
        {
            if (count == 0)
            {
                Dispose(); // the peer has read the last message, or has closed the connection
            }

            return;
        }

        if (error != SocketError.Success || count == 0)
        {
            EndBy(error == SocketError.Success ? new IOException("the peer closed the connection") : new SocketException((int)error));
            return;
        }

        _lastReceivedAt = Environment.TickCount64;
        Interlocked.Add(ref _bytesReceived, count);
        _endpoint.Counters.Received(0, count);
        _pipe.Received(count); // decrypts the bytes and handles their frames, see ReadAllAsync
        EndBatch();
        Send();
    }

    /// <summary>Reads decrypted bytes and handles their frames, until the connection ends.</summary>
    private async Task ReadAllAsync()
    {
        var frames = new TlsBuffer();
        while (true)
        {
            // First with an empty buffer: that read completes when there is something to decrypt, and holds no buffer while it waits.
            _ = await _tls!.ReadAsync(Memory<byte>.Empty).ConfigureAwait(false);
            await _endpoint.Loop.ReturnAsync();
            var buffer = _endpoint.ReceiveBuffer;
            if (HasEnded || Read(buffer) is not (> 0 and var count))
            {
                break;
            }

            // Usually there are only whole frames, and nothing must be kept.
            if (frames.IsEmpty)
            {
                var used = Take(buffer.AsSpan(0, count));
                Keep(frames, buffer.AsSpan(used, count - used));
            }
            else
            {
                Keep(frames, buffer.AsSpan(0, count));
                frames.Skip(Take(frames.Content));
            }
        }

        frames.Skip(frames.Content.Length);
        EndBy(new IOException("the peer closed the connection"));
    }

    private int Read(byte[] buffer)
    {
        var reading = _tls!.ReadAsync(buffer);
        return reading.IsCompleted ? reading.GetAwaiter().GetResult() : throw new IOException("TLS reported data, but returned none");
    }

    private static void Keep(TlsBuffer frames, ReadOnlySpan<byte> rest)
    {
        if (!rest.IsEmpty)
        {
            rest.CopyTo(frames.Room(rest.Length));
            frames.Add(rest.Length);
        }
    }

    /// <summary>Handles the whole frames in the data.</summary>
    /// <returns>The number of bytes used.</returns>
    private int Take(ReadOnlySpan<byte> data)
    {
        var used = 0;
        while (data.Length - used >= TcpFrame.HeaderBytes && !HasEnded)
        {
            var (kind, length, id) = TcpFrame.Read(data[used..]);
            if (length > TcpFrame.ContentMax || (!WasConnected && kind is not (TcpFrameKind.Hello or TcpFrameKind.Close)))
            {
                const string Reason = "not a frame of this protocol";
                EndAndTell(CloseKind.Transport, ControlFrameKind.Failed, ProtocolViolation, Reason);
                break;
            }

            if (data.Length - used - TcpFrame.HeaderBytes < length)
            {
                break;
            }

            Take(kind, id, data.Slice(used + TcpFrame.HeaderBytes, length));
            used += TcpFrame.HeaderBytes + length;
        }

        return HasEnded ? data.Length : used; // after the end, the rest is ignored
    }

    private void Take(TcpFrameKind kind, long id, ReadOnlySpan<byte> content)
    {
        switch (kind)
        {
            case TcpFrameKind.Hello when !WasConnected:
                TakeHello(content);
                break;
            case TcpFrameKind.Close:
                TakeClose(content);
                break;
            case TcpFrameKind.Data or TcpFrameKind.End:
                TakeData(id, content, kind == TcpFrameKind.End);
                break;
            case TcpFrameKind.Datagram:
                TakeDatagram(content);
                break;
            default:
                if (content.Length == sizeof(ulong))
                {
                    TakeNumber(kind, id, BinaryPrimitives.ReadUInt64BigEndian(content));
                }

                break; // otherwise a frame of a later version, which is ignored
        }
    }

    private void TakeNumber(TcpFrameKind kind, long id, ulong value)
    {
        switch (kind)
        {
            case TcpFrameKind.Ping:
                QueueControlFrame(TcpFrameKind.Pong, value);
                break;
            case TcpFrameKind.Pong:
                TakePong();
                break;
            case TcpFrameKind.Provider:
                PeerProvider = (TransportProvider)(int)value;
                break;
            case TcpFrameKind.Credit when id == TcpFrame.NoStream:
                _sendMax = Math.Max(_sendMax, (long)value);
                break;
            case TcpFrameKind.Credit:
                if (_numbered.TryGetValue(id, out var credited))
                {
                    credited.SendMax = Math.Max(credited.SendMax, (long)value);
                    Unblock(credited);
                }

                break;
            case TcpFrameKind.Streams:
                _openMax = Math.Max(_openMax, (long)value);
                for (var left = _openMax - _opened; left > 0 && _opening.TryDequeue(out var waiting); left--)
                {
                    Unblock(waiting);
                }

                break;
            case TcpFrameKind.Reset:
                if (Find(id) is { } stream)
                {
                    stream.PeerReset = value;
                    Remove(stream);
                }

                break;
        }
    }

    private void TakePong()
    {
        var rtt = Stopwatch.GetTimestamp() - _pinged;
        _pinged = 0;
        Volatile.Write(ref _unansweredSince, 0);
        Volatile.Write(ref _latestRtt, rtt);
        Volatile.Write(ref _minRtt, _minRtt == 0 ? rtt : Math.Min(_minRtt, rtt));
        Volatile.Write(ref _smoothedRtt, _smoothedRtt == 0 ? rtt : _smoothedRtt + ((rtt - _smoothedRtt) / 8));
        ConfirmPinged();
    }

    private void TakeDatagram(ReadOnlySpan<byte> content)
    {
        Interlocked.Increment(ref _datagramsReceived);
        if (IsEnding)
        {
            return;
        }

        try
        {
            Handler.DatagramReceived(this, content);
        }
        catch (Exception e)
        {
            HandlerFailed(e);
        }
    }

    private void TakeData(long id, ReadOnlySpan<byte> data, bool end)
    {
        if (Find(id) is not { } stream)
        {
            GiveConnectionCredit(data.Length); // of a stream that this side has reset
            return;
        }

        stream.Received += data.Length;
        if (!Options.SharedWindow)
        {
            GiveConnectionCredit(data.Length);
        }

        if (!IsEnding)
        {
            try
            {
                Handler.StreamData(stream, data, end);
            }
            catch (Exception e)
            {
                HandlerFailed(e);
            }
        }

        if (stream.AutoCredit)
        {
            GiveCredit(stream, data.Length);
            Grow(stream, data.Length);
        }

        if (end)
        {
            stream.EndReceived = true;
            EndIfDone(stream);
        }
    }

    /// <summary>Returns the stream with an id. The peer numbers its streams in the order in which their first bytes are sent, so a new one has the next id.</summary>
    private TcpStream? Find(long id)
    {
        if (_numbered.TryGetValue(id, out var known))
        {
            return known;
        }

        var isPeers = (id & 1) == (IsOutgoing ? 1 : 0);
        if (!isPeers || id >> 1 != _peerOpened || _peerOpened >= _peerOpenMax)
        {
            return null;
        }

        _peerOpened++;
        var stream = new TcpStream(this, TransportStream.DefaultPriority, Options.StreamSendLimitBytes, _endpoint.Blocks) { SendMax = _peerStreamWindow, Granted = Options.StreamWindowBytes };
        stream.SetId(id);
        _numbered.Add(id, stream);
        lock (_streams)
        {
            _streams.Add(stream);
        }

        if (!IsEnding)
        {
            InvokeHandler((handler, _) => handler.StreamOpened(stream));
        }

        return stream;
    }

    /// <summary>Applies what callers changed in a stream.</summary>
    private void Refresh(TcpStream stream)
    {
        if (stream.IsClosed)
        {
            return;
        }

        if (stream.TryGetReset(out var code))
        {
            if (stream.Id >= 0)
            {
                QueueControlFrame(TcpFrameKind.Reset, code, stream.Id);
            }

            Remove(stream);
            return;
        }

        var credit = stream.TakeReturnedCredit();
        if (credit > 0)
        {
            GiveCredit(stream, credit);
            if (!Options.SharedWindow)
            {
                Grow(stream, (int)Math.Min(credit, int.MaxValue));
            }
        }

        if (!stream.IsBlocked && stream.Send.HasWork)
        {
            _ready.Add(stream, stream.Priority);
        }
    }

    private void Unblock(TcpStream stream)
    {
        stream.IsBlocked = false;
        Refresh(stream);
    }

    private void GiveCredit(TcpStream stream, long bytes)
    {
        bytes = Math.Min(bytes, stream.Received - stream.Credited);
        if (bytes <= 0 || stream.IsClosed)
        {
            return;
        }

        stream.Credited += bytes;
        var window = Options.StreamWindowBytes + stream.Window.Grown;
        if (stream.Credited + window - stream.Granted >= window / 2)
        {
            stream.Granted = stream.Credited + window;
            QueueControlFrame(TcpFrameKind.Credit, (ulong)stream.Granted, stream.Id);
        }

        if (Options.SharedWindow)
        {
            GiveConnectionCredit(bytes);
        }
    }

    private void GiveConnectionCredit(long bytes)
    {
        _credited += bytes;
        var window = Options.ConnectionWindowBytes + _windowsGrown;
        if (_credited + window - _granted >= window / 2)
        {
            _granted = _credited + window;
            QueueControlFrame(TcpFrameKind.Credit, (ulong)_granted);
        }
    }

    /// <summary>Grows the window of a stream to what the path needs.</summary>
    private void Grow(TcpStream stream, int bytes)
    {
        if (_minRtt == 0)
        {
            return;
        }

        var rtt = (ulong)Stopwatch.GetElapsedTime(0, _minRtt).TotalNanoseconds;
        var more = stream.Window.Received((ulong)Stopwatch.GetElapsedTime(0).TotalNanoseconds, bytes, rtt, Options.StreamWindowBytes, Options.StreamWindowMaxBytes);
        if (more > 0 && _endpoint.Windows.TryTake(more))
        {
            stream.Window.Grow(more);
            _windowsGrown += more;
        }
    }

    /// <summary>Ends the stream when both sides have completed it.</summary>
    private void EndIfDone(TcpStream stream)
    {
        if (stream.EndReceived && stream.Send.EndSent)
        {
            Remove(stream);
        }
    }

    private void Remove(TcpStream stream)
    {
        if (stream.IsClosed)
        {
            return;
        }

        _ready.Remove(stream);
        if (stream.Received > stream.Credited && Options.SharedWindow)
        {
            GiveConnectionCredit(stream.Received - stream.Credited); // otherwise the unread bytes would reduce the connection's window permanently
        }

        var isPeers = _numbered.Remove(stream.Id) && (stream.Id & 1) == (IsOutgoing ? 1 : 0);
        lock (_streams)
        {
            _streams.Remove(stream);
        }

        ReportClosed(stream);
        _peerClosed += isPeers ? 1 : 0;
        if (isPeers && _peerClosed + Options.StreamsPerPeerMax - _peerOpenMax >= Math.Max(1, Options.StreamsPerPeerMax / 4))
        {
            // The peer may open as many new streams. It is told of several at a time.
            _peerOpenMax = _peerClosed + Options.StreamsPerPeerMax;
            QueueControlFrame(TcpFrameKind.Streams, (ulong)_peerOpenMax);
        }
    }

    private void CloseAllStreams()
    {
        TcpStream[] streams;
        lock (_streams)
        {
            streams = [.. _streams];
            _streams.Clear();
        }

        foreach (var stream in streams)
        {
            ReportClosed(stream);
        }
    }

    private void ReportClosed(TcpStream stream)
    {
        if (stream.TryClose())
        {
            InvokeHandler((handler, _) => handler.StreamClosed(stream));
            stream.Send.Close();
        }
    }
}
