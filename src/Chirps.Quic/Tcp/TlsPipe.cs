using System.Threading.Tasks.Sources;

namespace Chirps.Quic.Tcp;

/// <summary>The network stream of an <c>SslStream</c>: two buffers in memory. <c>SslStream</c> waits only for the next bytes, and continues on the thread that provides them.</summary>
/// <remarks>All members are used on the endpoint's thread.</remarks>
internal sealed class TlsPipe : Stream, IValueTaskSource<int>
{
    private readonly TlsBuffer _in = new();
    private readonly TlsBuffer _out = new();
    private ManualResetValueTaskSourceCore<int> _read;
    private Memory<byte> _wanted;
    private bool _isReading;
    private bool _ended;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Encrypted bytes for the socket.</summary>
    public ReadOnlySpan<byte> Outgoing => _out.Content;

    /// <summary>Removes outgoing bytes that the socket has accepted.</summary>
    public void Sent(int bytes) => _out.Skip(bytes);

    /// <summary>Returns free space for bytes from the socket.</summary>
    public Span<byte> Room(int least) => _in.Room(least);

    /// <summary>Adds bytes that were received into <see cref="Room"/>. A pending read continues before this returns.</summary>
    public void Received(int bytes)
    {
        _in.Add(bytes);
        Continue();
    }

    /// <summary>Ends the incoming data.</summary>
    public void End()
    {
        _ended = true;
        Continue();
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_in.IsEmpty || _ended)
        {
            return new ValueTask<int>(Take(buffer));
        }

        (_wanted, _isReading) = (buffer, true);
        _read.Reset();
        return new ValueTask<int>(this, _read.Version);
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        buffer.CopyTo(_out.Room(buffer.Length));
        _out.Add(buffer.Length);
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    int IValueTaskSource<int>.GetResult(short token) => _read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
        => _read.OnCompleted(continuation, state, token, flags);

    private void Continue()
    {
        if (_isReading)
        {
            _isReading = false;
            _read.SetResult(Take(_wanted));
        }
    }

    /// <summary>Moves incoming bytes into a buffer. An empty buffer only tests whether there are any.</summary>
    private int Take(Memory<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _in.Content.Length);
        _in.Content[..count].CopyTo(buffer.Span);
        _in.Skip(count);
        return count;
    }
}
