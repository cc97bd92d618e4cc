using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded;

/// <summary>One end of a connection within a process. As with a socket, one read and one write may run at a time, and any thread may close it meanwhile.</summary>
/// <remarks>The ends of a pipe must not be completed while they are in use, so this is made of channels.</remarks>
internal sealed class InProcessStream(Channel<ArraySegment<byte>> incoming, Channel<ArraySegment<byte>> outgoing) : Stream
{
    /// <summary>A writer waits while this many chunks are unread.</summary>
    public const int ChunksMax = 16;

    public const int ChunkBytesMax = 64 * 1024;

    private ArraySegment<byte> _unread;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public static (Stream Client, Stream Server) CreatePair()
    {
        var (requests, responses) = (Channel.CreateBounded<ArraySegment<byte>>(ChunksMax), Channel.CreateBounded<ArraySegment<byte>>(ChunksMax));
        return (new InProcessStream(responses, requests), new InProcessStream(requests, responses));
    }

    /// <returns>0 when either end is closed, and everything that was written before has been read.</returns>
    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return _unread.Count > 0 || await incoming.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false) ? ReadAvailable(buffer.Span) : 0;
    }

    /// <exception cref="IOException">Either end is closed.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            var count = Math.Min(buffer.Length, ChunkBytesMax);
            var chunk = new ArraySegment<byte>(FramePool.Rent(count), 0, count);
            buffer[..count].CopyTo(chunk);
            buffer = buffer[count..];
            try
            {
                await outgoing.Writer.WriteAsync(chunk, cancellationToken).ConfigureAwait(false);
            }
            catch (ChannelClosedException closed)
            {
                throw new IOException("The connection is closed.", closed);
            }
        }
    }

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <remarks>Unread chunks are left to the garbage collector, because a read may still be copying one.</remarks>
    protected override void Dispose(bool disposing)
    {
        incoming.Writer.TryComplete();
        outgoing.Writer.TryComplete();
        base.Dispose(disposing);
    }

    private int ReadAvailable(Span<byte> buffer)
    {
        var read = 0;
        while (read < buffer.Length && (_unread.Count > 0 || incoming.Reader.TryRead(out _unread)))
        {
            var count = Math.Min(_unread.Count, buffer.Length - read);
            _unread.AsSpan(0, count).CopyTo(buffer[read..]);
            (read, _unread) = (read + count, _unread[count..]);
            if (_unread.Count == 0)
            {
                FramePool.Return(_unread.Array!);
            }
        }

        return read;
    }
}
