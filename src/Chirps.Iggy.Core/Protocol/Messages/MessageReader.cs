namespace Chirps.Iggy.Protocol.Messages;

/// <summary>Enumerates the messages of a send or poll with <c>foreach</c>, without allocating. The bytes must have been validated.</summary>
public ref struct MessageReader
{
    private readonly MessageLayout _layout;
    private ReadOnlySpan<byte> _rest;
    private MessageBatch _batch;
    private uint _leftInBatch;
    private MessageView _current;

    internal MessageReader(ReadOnlySpan<byte> area, MessageLayout layout)
    {
        _rest = area;
        _layout = layout;
    }

    /// <summary>The current message.</summary>
    public readonly MessageView Current => _current;

    /// <summary>Returns the enumerator itself.</summary>
    public readonly MessageReader GetEnumerator() => this;

    /// <summary>Advances to the next message.</summary>
    /// <returns><see langword="false"/> at the end.</returns>
    public bool MoveNext()
    {
        var status = _layout == MessageLayout.Classic ? ClassicMessage.TryRead(_rest, out var size, out _current) : NextFrame(out size);
        _rest = _rest[size..];
        return status == IggyStatus.Ok;
    }

    private IggyStatus NextFrame(out int size)
    {
        size = 0;
        while (_leftInBatch == 0)
        {
            if (!MessageBatch.TryReadHeader(_rest, out _batch))
            {
                return IggyStatus.InvalidMessagesSize;
            }

            _rest = _rest[MessageBatch.HeaderBytes..];
            _leftInBatch = _batch.Count;
        }

        _leftInBatch--;
        return _batch.TryReadFrame(_rest, out size, out _current);
    }
}
