using System.Buffers;
using System.IO.Pipelines;

namespace Chirps.Node.Streams;

/// <summary>Collects written bytes until they are flushed, and sends them as one piece.</summary>
internal sealed class SendWriter(NodeStream stream) : PipeWriter
{
    private const int BufferMin = 16 * 1024;

    private byte[] _buffer = [];
    private int _used;
    private bool _isComplete;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _used;

    public override void Advance(int bytes) => _used += bytes;

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        var least = Math.Max(sizeHint, 256);
        if (_buffer.Length - _used < least)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(BufferMin, _used + Math.Max(least, _used)));
            _buffer.AsSpan(0, _used).CopyTo(larger);
            var used = _used;
            Free();
            (_buffer, _used) = (larger, used);
        }

        return _buffer.AsMemory(_used);
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (_used == 0)
        {
            return Result();
        }

        var writing = stream.WriteAsync(_buffer.AsMemory(0, _used), cancellationToken);
        if (!writing.IsCompletedSuccessfully)
        {
            return FinishAsync(writing);
        }

        Free();
        return Result();
    }

    public override async ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        if (_used > 0 && source.Length < BufferMin)
        {
            this.Write(source.Span);
            return await FlushAsync(cancellationToken).ConfigureAwait(false);
        }

        await FlushAsync(cancellationToken).ConfigureAwait(false);
        return await FinishAsync(stream.WriteAsync(source, cancellationToken)).ConfigureAwait(false);
    }

    public override void CancelPendingFlush()
    {
        // A write that waits ends with its token, or with the stream.
    }

    public override void Complete(Exception? exception = null) => _ = CompleteAsync(exception).AsTask();

    public override async ValueTask CompleteAsync(Exception? exception = null)
    {
        if (_isComplete)
        {
            return;
        }

        if (exception is null)
        {
            await FlushAsync().ConfigureAwait(false);
        }

        _isComplete = true;
        Free();
        stream.CompleteWrites();
    }

    /// <summary>Waits for a write. If the stream is closed, the result says that nothing reads the pipe, instead of an exception.</summary>
    private async ValueTask<FlushResult> FinishAsync(ValueTask writing)
    {
        try
        {
            await writing.ConfigureAwait(false);
        }
        catch (IOException)
        {
            _isComplete = true;
        }

        Free();
        return await Result().ConfigureAwait(false);
    }

    private ValueTask<FlushResult> Result() => new(new FlushResult(isCanceled: false, _isComplete));

    /// <summary>Returns the buffer, so that an idle stream holds none.</summary>
    private void Free()
    {
        if (_buffer.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
        }

        (_buffer, _used) = ([], 0);
    }
}
