using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Streams;

/// <summary>A stream of bytes between two nodes. One reader and one writer at a time.</summary>
/// <remarks>
/// The peer gets credit as bytes are read, so at most a window of the stream waits here. A write waits while the send limit is used up. The bytes can be read and written as a
/// <see cref="Stream"/>, or without a copy as a pipe, but not as both.
/// </remarks>
internal sealed class NodeStream : Stream, IDuplexPipe, IGuardedWork
{
    /// <summary>The first code of applications. Lower ones are those of <see cref="StreamFailure"/>.</summary>
    public const ulong ApplicationCodes = 256;

    /// <summary>Longer writes are split, so that they wait for room in the send buffer piece by piece.</summary>
    private const int PieceMax = 64 * 1024;

    /// <summary>Longer writes fill packets by themselves.</summary>
    private const int SmallMax = 4 * 1024;

    /// <summary>Credit is returned in pieces of this size, because each return may cost a packet.</summary>
    private const int CreditPiece = 32 * 1024;

    /// <summary>A small write that follows another one this soon may wait for more. Shorter than a round trip on loopback, so that the next request after an answer does not wait.</summary>
    private static readonly long _soon = Stopwatch.Frequency / 50_000; // 20 µs

    private readonly ITransportStream _stream;
    private readonly StreamConnection _connection;
    private readonly MeshMetrics _metrics;
    private readonly ILogger _log;

    // No threshold: flow-control credit limits the size.
    private readonly Pipe _arrived = new(new PipeOptions(pauseWriterThreshold: 0, minimumSegmentSize: 16384, useSynchronizationContext: false));
    private readonly ChangeSignal _readable = new(); // for synchronous reads, because the pipe wakes its reader through the thread pool
    private readonly CancellationTokenSource _ended = new();
    private readonly CancellationTokenSource _lost = new();
    private TaskCompletionSource? _writable;
    private int _uncredited;
    private long _written; // when something was last written
    private SendLimit _sendLimit;
    private int _isFlushDue;
    private int _disposed;
    private bool _isReleased;
    private volatile bool _areWritesComplete;
    private volatile bool _isWriteUnfinished; // the last write still waits, or was canceled
    private volatile IOException? _lostConnection; // thrown after the bytes that had arrived before
    private long _received;
    private long _consumed;
    private Linger _linger; // used by the timer of the streams

    // On the transport's thread.
    private bool _isComplete;
    private bool _isReaderDue;

    public NodeStream(ITransportStream stream, StreamConnection connection, string service, bool isIncoming, MeshMetrics metrics, ILogger log)
    {
        _log = log;
        (_stream, _connection, Service, IsIncoming, _metrics) = (stream, connection, service, isIncoming, metrics);
        stream.AutoCredit = false;
        if (connection.Count >= SendLimit.ManyStreams)
        {
            stream.SendLimit = SendLimit.Reduced;
        }

        Input = new CreditReader(this);
        Output = new SendWriter(this);
    }

    /// <summary>The node at the other end, proven by its certificate.</summary>
    public MemberId Peer => _connection.Peer;

    /// <summary>The address of the node.</summary>
    public IPEndPoint RemoteEndPoint => _connection.Transport.RemoteEndPoint;

    /// <summary>The name for which the stream was opened.</summary>
    public string Service { get; }

    /// <summary>Whether the peer opened the stream.</summary>
    public bool IsIncoming { get; }

    /// <summary>Canceled once the peer has ended its direction, or the stream is closed.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Canceled if the stream is closed before both sides have ended their direction.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>How many bytes were written.</summary>
    public long Written => _sendLimit.Total;

    /// <summary>How many of them the transport no longer holds.</summary>
    public long Acknowledged => _sendLimit.Total - _stream.BufferedBytes;

    /// <summary>Whether this side has ended its direction, and the transport still holds bytes or the end.</summary>
    public bool IsEnding => _areWritesComplete ? !_stream.IsFlushed : IsDisposed && _stream.IsOpen;

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    public override bool CanRead => !IsDisposed;

    public override bool CanWrite => !IsDisposed;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    private bool IsDisposed => Volatile.Read(ref _disposed) != 0;

    /// <summary>Ends this side's direction. The peer reads to the end, and can continue to write.</summary>
    public void CompleteWrites()
    {
        if (_isWriteUnfinished && !_areWritesComplete)
        {
            Close(StreamFailure.Closed); // the peer must not take a part of the write for the whole
            BecameWritable();
            return;
        }

        _areWritesComplete = true;
        _stream.Complete();
    }

    /// <summary>Fails waiting and later reads and writes, as disposing does, but leaves open how the stream ends for the peer.</summary>
    public void EndUse()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        if (_isWriteUnfinished)
        {
            CompleteWrites();
        }

        _arrived.Reader.CancelPendingRead();
        _readable.Raise();
    }

    /// <summary>Ends both directions at once.</summary>
    /// <param name="code">The code that the peer's application receives.</param>
    public void Abort(int code) => _stream.Reset(ApplicationCodes + (ulong)code);

    /// <summary>Ends both directions at once, without a code of the application.</summary>
    public void Close(StreamFailure reason) => _stream.Reset((ulong)reason);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        return Take(await _arrived.Reader.ReadAsync(cancellationToken).ConfigureAwait(false), buffer.Span);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var now = Stopwatch.GetTimestamp();
        var isAlone = now - _written > _soon || buffer.Length > SmallMax;
        _written = now;
        if (buffer.Length > PieceMax || IsDisposed || !_stream.TryWrite(buffer.Span, default, isAlone))
        {
            return WriteSlowAsync(buffer, cancellationToken);
        }

        // Many small writes in a row, such as the answers of HTTP/2, share packets: a thread of the pool sends what has gathered until it runs.
        if (!isAlone && Interlocked.Exchange(ref _isFlushDue, 1) == 0)
        {
            GuardedWork.Queue(this);
        }

        _isWriteUnfinished = false;
        Sent(buffer.Length);
        return default;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) => ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) => WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        ReadResult result;
        for (var readable = _readable.Next; !_arrived.Reader.TryRead(out result); readable = _readable.Next)
        {
            readable.Wait();
        }

        return Take(result, buffer.AsSpan(offset, count));
    }

    public override void Write(byte[] buffer, int offset, int count)
    {
        ReadOnlyMemory<byte> data = buffer.AsMemory(offset, count);
        while (WriteUntilFull(ref data) is { } writable)
        {
            writable.Wait();
        }
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    ILogger IGuardedWork.Log => _log;

    void IGuardedWork.Run()
    {
        Interlocked.Exchange(ref _isFlushDue, 0);
        _stream.Flush();
    }

    /// <summary>Handles received bytes. On the transport's thread.</summary>
    internal void Received(ReadOnlySpan<byte> data, bool end)
    {
        if (_isComplete)
        {
            return;
        }

        Volatile.Write(ref _received, _received + data.Length);

        // Nothing reads a disposed stream. Its bytes are dropped without credit, so that the peer soon stops, and can still read what was written before.
        if (!IsDisposed)
        {
            _metrics.StreamReceived(data.Length);
            _arrived.Writer.Write(data);
        }

        if (end)
        {
            _isComplete = true;
            _arrived.Writer.Complete();
            _readable.Raise();
            _ended.CancelGuarded(_log);
        }
        else if (!_isReaderDue)
        {
            _isReaderDue = true;
            _connection.Arrived.Add(this);
        }
    }

    /// <summary>Wakes the reader, once for all packets of a batch. On the transport's thread.</summary>
    internal void WakeReader()
    {
        _isReaderDue = false;
        if (!_isComplete)
        {
#pragma warning disable CA2012 // without a threshold it does not wait
            _ = _arrived.Writer.FlushAsync();
#pragma warning restore CA2012
            _readable.Raise();
        }
    }

    /// <summary>Called when there is room for a write that was refused.</summary>
    internal void BecameWritable() => Interlocked.Exchange(ref _writable, null)?.TrySetResult();

    /// <summary>Called when the stream is closed. On the transport's thread.</summary>
    internal void Gone()
    {
        if (!_isComplete)
        {
            _isComplete = true;
            _lost.CancelGuarded(_log); // first, so that a reader that gets the error finds the token canceled
            var error = _connection.ErrorOf(_stream, Service);

            // A pipe that ends with an error drops its unread bytes. The peer knows that they have arrived, so only a reset may do that.
            _lostConnection = _connection.Transport.IsOpen ? null : error;
            _arrived.Writer.Complete(_lostConnection is null ? error : null);
            _readable.Raise();
            _ended.CancelGuarded(_log);
        }
        else if (!_areWritesComplete)
        {
            _lost.CancelGuarded(_log); // the peer has ended its direction, and no longer takes an answer
        }

        BecameWritable();
    }

    /// <summary>Resets a disposed stream whose peer does not end its direction, see <see cref="Linger"/>.</summary>
    /// <returns>Whether the stream needs no more checks.</returns>
    internal bool CheckLinger(long now)
    {
        if (_ended.IsCancellationRequested)
        {
            return true;
        }

        var isOver = _linger.Check(now, _stream.BufferedBytes, _stream.IsFlushed, Volatile.Read(ref _received) - _consumed);
        if (isOver)
        {
            Close(StreamFailure.Closed);
        }

        return isOver;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && !Interlocked.Exchange(ref _isReleased, true))
        {
            EndUse();
            CompleteWrites(); // what was written still arrives
            if (!_ended.IsCancellationRequested)
            {
                _connection.AddLingering(this);
            }
        }

        base.Dispose(disposing);
    }

    private int Take(in ReadResult result, Span<byte> buffer)
    {
        if (result.IsCanceled)
        {
            _arrived.Reader.AdvanceTo(result.Buffer.Start);
            throw new ObjectDisposedException(nameof(NodeStream));
        }

        if (result.Buffer.IsEmpty && _lostConnection is { } error)
        {
            _arrived.Reader.AdvanceTo(result.Buffer.Start);
            throw error;
        }

        var part = result.Buffer.Slice(0, Math.Min(buffer.Length, result.Buffer.Length));
        part.CopyTo(buffer);
        var bytes = (int)part.Length; // before AdvanceTo, which returns the segments to their pool
        _arrived.Reader.AdvanceTo(part.End);
        Consumed(bytes);
        return bytes;
    }

    private async ValueTask WriteSlowAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        while (WriteUntilFull(ref data) is { } writable)
        {
            await writable.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <returns>What to wait for before the rest is written; <see langword="null"/> if there is no rest.</returns>
    private Task? WriteUntilFull(ref ReadOnlyMemory<byte> data)
    {
        if (IsDisposed && !data.IsEmpty)
        {
            throw _connection.ErrorOfDisposed(Service);
        }

        _isWriteUnfinished = true;
        while (data.Length > 0)
        {
            // Prepares the wait before the attempt, so that room that becomes free in between is not missed.
            var writable = Volatile.Read(ref _writable) ?? AwaitRoom();
            var piece = data[..Math.Min(data.Length, PieceMax)];
            if (_stream.TryWrite(piece.Span, default))
            {
                Sent(piece.Length);
                data = data[piece.Length..];
                continue;
            }

            var limit = _sendLimit.Next(Stopwatch.GetTimestamp(), _connection.Transport.GetStatistics().MinRtt, _stream.SendLimit);
            if (limit > _stream.SendLimit)
            {
                _stream.SendLimit = limit;
            }
            else if (_stream.IsOpen)
            {
                return writable.Task;
            }
            else
            {
                throw IsDisposed ? _connection.ErrorOfDisposed(Service) : _connection.ErrorOf(_stream, Service);
            }
        }

        _isWriteUnfinished = false;
        return null;
    }

    private void Sent(int bytes)
    {
        _sendLimit.Sent(bytes);
        _metrics.StreamSent(bytes);
    }

    private TaskCompletionSource AwaitRoom()
    {
        var mine = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return Interlocked.CompareExchange(ref _writable, mine, null) ?? mine;
    }

    private void Consumed(int bytes)
    {
        _consumed += bytes;
        _uncredited += bytes;
        if (_uncredited >= CreditPiece)
        {
            _stream.Credit(_uncredited);
            _uncredited = 0;
        }
    }

    /// <summary>Reads received bytes without a copy.</summary>
    private sealed class CreditReader(NodeStream stream) : PipeReader
    {
        private readonly PipeReader _reader = stream._arrived.Reader;
        private ReadOnlySequence<byte> _last;
        private int _ahead; // examined, but not consumed

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            // Credit is given for what was examined: otherwise a reader that waits for the rest of a message larger than the window would wait forever.
            var taken = (int)_last.Slice(0, consumed).Length;
            var seen = Math.Max(_ahead, (int)_last.Slice(0, examined).Length);
            var bytes = seen - _ahead;
            _ahead = seen - taken;
            _last = default;
            _reader.AdvanceTo(consumed, examined);
            stream.Consumed(bytes);
        }

        public override void CancelPendingRead() => _reader.CancelPendingRead();

        public override void Complete(Exception? exception = null) => _reader.Complete(exception);

        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var result = await _reader.ReadAsync(cancellationToken).ConfigureAwait(false);
            return Checked(result);
        }

        public override bool TryRead(out ReadResult result)
        {
            var isRead = _reader.TryRead(out result);
            if (isRead)
            {
                result = Checked(result);
            }

            return isRead;
        }

        /// <summary>Reports a lost connection once the reader has seen all bytes that arrived before.</summary>
        private ReadResult Checked(ReadResult result)
        {
            _last = result.Buffer;
            if (!result.IsCompleted || stream._lostConnection is not { } error)
            {
                return result;
            }

            if (result.Buffer.Length > _ahead)
            {
                return new ReadResult(result.Buffer, result.IsCanceled, isCompleted: false);
            }

            _reader.AdvanceTo(result.Buffer.Start, result.Buffer.End);
            throw error;
        }
    }
}
