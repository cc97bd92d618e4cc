using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>Reads a segment frame by frame and continues after damage. Not thread-safe.</summary>
internal sealed class FrameWalker : IDisposable
{
    private readonly IDataFile _file;
    private readonly long _end;
    private byte[] _window;
    private long _windowStart;
    private int _windowLength;
    private long _next;

    /// <summary>Creates a walker that starts at a frame.</summary>
    /// <param name="file">The segment; it is not disposed.</param>
    /// <param name="position">Position of the first frame.</param>
    /// <param name="end">End of the last frame.</param>
    /// <param name="offset">Offset expected at the position.</param>
    /// <param name="windowBytes">Number of bytes to read at a time.</param>
    public FrameWalker(IDataFile file, long position, long end, ulong offset, int windowBytes)
    {
        _file = file;
        _end = end;
        _next = position;
        NextOffset = offset;
        _window = FramePool.Rent(windowBytes);
    }

    /// <summary>The header of the current frame; valid after <see cref="WalkStep.Frame"/>.</summary>
    public FrameHeader Header { get; private set; }

    /// <summary>Position of the current frame or damage.</summary>
    public long Position { get; private set; }

    /// <summary>Offset expected at <see cref="Position"/>.</summary>
    public ulong Offset { get; private set; }

    /// <summary>Offset expected at the next step. After damage, the offset of the next valid frame; unchanged if there is none.</summary>
    public ulong NextOffset { get; private set; }

    /// <summary>Position of the next step.</summary>
    public long NextPosition => _next;

    public void Dispose()
    {
        FramePool.Return(_window);
        _window = [];
    }

    /// <exception cref="NewerFormatException">The next frame is of a later format.</exception>
    public WalkStep Next()
    {
        Position = _next;
        Offset = NextOffset;
        if (Position >= _end)
        {
            return WalkStep.End;
        }

        if (TryHeader(Position, out var header) && header.BaseOffset == Offset)
        {
            Header = header;
            _next = Position + FrameHeader.Bytes + header.BodyBytes;
            NextOffset = header.NextOffset;
            return WalkStep.Frame;
        }

        if (FrameHeader.IsNewer(Read(Position, FrameHeader.Bytes)))
        {
            throw new NewerFormatException("A segment of messages", $"an unknown frame at offset {Offset}");
        }

        FindNext(Position + 1);
        return WalkStep.Damage;
    }

    /// <summary>Returns the messages of the current frame, which may be damaged. The next call invalidates the view.</summary>
    public ReadOnlySpan<byte> Body() => Read(Position + FrameHeader.Bytes, Header.BodyBytes);

    /// <summary>Continues after the current frame, whose body turned out to be damaged.</summary>
    public void SkipDamagedBody()
    {
        // If the expected frame follows, the length is right and only the body is damaged. Otherwise, the length may be wrong too, and the next frame
        // is searched for.
        if (_next < _end && !(TryHeader(_next, out var following) && following.BaseOffset == NextOffset))
        {
            FindNext(Position + 1);
        }
    }

    private bool TryHeader(long position, out FrameHeader header)
        => FrameHeader.TryRead(Read(position, FrameHeader.Bytes), out header) && header.BodyBytes <= _end - position - FrameHeader.Bytes;

    private void FindNext(long from)
    {
        for (var position = from; position < _end;)
        {
            var bytes = Read(position, (int)Math.Min(_window.Length, _end - position));
            if (bytes.IsEmpty)
            {
                break;
            }

            var found = bytes.IndexOf(FrameHeader.MagicBytes);

            // The magic bytes may also occur in a payload. So a valid header must follow, with an offset not below the expected one.
            if (found >= 0 && TryHeader(position + found, out var header) && header.BaseOffset >= Offset)
            {
                _next = position + found;
                NextOffset = header.BaseOffset;
                return;
            }

            // The magic bytes may start at the end of the searched bytes.
            position += found >= 0 ? found + 1 : Math.Max(1, bytes.Length - FrameHeader.MagicBytes.Length + 1);
        }

        _next = _end;
    }

    private ReadOnlySpan<byte> Read(long position, int count)
    {
        var wanted = (int)Math.Min(count, _end - position);
        if (position < _windowStart || position + wanted > _windowStart + _windowLength)
        {
            if (wanted > _window.Length)
            {
                FramePool.Return(_window);
                _window = FramePool.Rent(wanted);
            }

            _windowStart = position;
            _windowLength = _file.Read(_window.AsSpan(0, (int)Math.Min(_window.Length, _end - position)), position);
            wanted = Math.Min(wanted, _windowLength);
        }

        return _window.AsSpan((int)(position - _windowStart), wanted);
    }
}
