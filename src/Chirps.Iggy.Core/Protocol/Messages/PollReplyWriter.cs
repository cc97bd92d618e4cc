using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Messages;

/// <summary>Writes a poll response: the prefix, the messages, and finally the message count in the prefix.</summary>
internal ref struct PollReplyWriter : IStoredOutput
{
    private readonly WireBuffer _buffer;
    private readonly MessageLayout _layout;
    private readonly uint _partition;
    private readonly int _start;
    private uint _count;
    private int _batchStart;
    private uint _batchCount;
    private ulong _batchOffset;
    private ulong _batchBroker;
    private ulong _batchOrigin;

    /// <summary>Appends the prefix.</summary>
    /// <param name="buffer">The buffer to append to.</param>
    /// <param name="layout">The message layout of the dialect.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="currentOffset">Offset of the newest message of the partition; 0 if it is empty.</param>
    /// <param name="context">The incarnation of the partition, in dialects that send it.</param>
    public PollReplyWriter(WireBuffer buffer, MessageLayout layout, uint partition, ulong currentOffset, PartitionContext? context = null)
    {
        _buffer = buffer;
        _layout = layout;
        _partition = partition;
        _start = buffer.Length;
        buffer.WriteUInt32(partition);
        buffer.WriteUInt64(currentOffset);
        buffer.WriteUInt32(0);
        context?.Write(buffer);
    }

    /// <summary>Appends a message. Offsets must ascend.</summary>
    public void Add(in MessageView message)
    {
        _count++;
        if (_layout == MessageLayout.Classic)
        {
            ClassicMessage.Write(_buffer, message);
            return;
        }

        if (_batchCount == 0 || !FitsBatch(message))
        {
            CloseBatch();
            _batchStart = _buffer.Length;
            _batchOffset = message.Offset;
            _batchBroker = message.BrokerMicroseconds;
            _batchOrigin = message.OriginMicroseconds;
            MessageBatch.WriteHeader(_buffer, _partition, _batchOffset, _batchBroker, _batchOrigin);
        }

        MessageBatch.WriteFrame(_buffer, message, (uint)(message.Offset - _batchOffset), (uint)(message.OriginMicroseconds - _batchOrigin));
        _batchCount++;
    }

    /// <inheritdoc />
    public readonly void Expect(int bytes) => _buffer.Reserve(bytes);

    /// <summary>Appends a message in the stored form, which is the classic layout.</summary>
    public void Add(ReadOnlySpan<byte> message)
    {
        if (_layout == MessageLayout.Classic)
        {
            _buffer.WriteBytes(message);
            _count++;
            return;
        }

        _ = ClassicMessage.TryRead(message, out _, out var view);
        Add(view);
    }

    /// <summary>Completes the last batch and writes the message count into the prefix.</summary>
    public void Finish()
    {
        CloseBatch();
        _buffer.PatchUInt32(_start + PollReply.PrefixBytes - sizeof(uint), _count);
    }

    // A frame stores offset and producer time as 32-bit deltas to the batch's, and has no broker time.
    private readonly bool FitsBatch(in MessageView message)
        => message.BrokerMicroseconds == _batchBroker
            && message.Offset - _batchOffset <= uint.MaxValue
            && message.OriginMicroseconds - _batchOrigin <= uint.MaxValue;

    private void CloseBatch()
    {
        if (_batchCount > 0)
        {
            MessageBatch.Finish(_buffer, _batchStart, _batchCount);
            _batchCount = 0;
        }
    }
}
