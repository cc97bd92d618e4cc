namespace Chirps.Hosting.Http;

/// <summary>
/// Writes a response in small parts, and keeps a stream of events alive.
/// The web server closes a connection whose client reads a part more slowly than 240 bytes per second. For a part of many megabytes, that would take hours.
/// </summary>
internal sealed class PacedBody(Stream inner) : Stream
{
    public const int PartBytes = 16 * 1024;

    /// <summary>Proxies close connections on which nothing arrives, most of them after 60 seconds.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(15);

    private static readonly byte[] _comment = [.. ":\n\n"u8];

    private readonly SemaphoreSlim _turn = new(1);
    private volatile bool _isActive;
    private bool _isWithinLine; // guarded by _turn

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Keeps a stream of events open until the response ends.</summary>
    public async Task KeepAliveAsync(TimeProvider time, CancellationToken ended)
    {
        using var timer = new PeriodicTimer(Silence, time);
        try
        {
            while (await timer.WaitForNextTickAsync(ended))
            {
                await BreakSilenceAsync(ended);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException or ObjectDisposedException)
        {
            // The response has ended, or its reader has disconnected.
        }
    }

    /// <summary>Sends a comment, which readers of events ignore, if nothing was written since the last call. A large event takes several writes, and gets no comment between them.</summary>
    public async Task BreakSilenceAsync(CancellationToken ended = default)
    {
        if (!_isActive)
        {
            await _turn.WaitAsync(ended);
            try
            {
                if (!_isWithinLine)
                {
                    await inner.WriteAsync(_comment, ended);
                    await inner.FlushAsync(ended);
                }
            }
            finally
            {
                _turn.Release();
            }
        }

        _isActive = false;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _isActive = true;
        await _turn.WaitAsync(cancellationToken);
        try
        {
            if (!buffer.IsEmpty)
            {
                _isWithinLine = buffer.Span[^1] != '\n';
            }

            for (; buffer.Length > PartBytes; buffer = buffer[PartBytes..])
            {
                await inner.WriteAsync(buffer[..PartBytes], cancellationToken);
            }

            await inner.WriteAsync(buffer, cancellationToken);
        }
        finally
        {
            _turn.Release();
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) => WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

    public override async Task FlushAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            await inner.FlushAsync(cancellationToken);
        }
        finally
        {
            _turn.Release();
        }
    }

    public override void Flush() => inner.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
