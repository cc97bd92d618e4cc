using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Client;

/// <summary>Collects messages that come from another kind of store as <see cref="PolledMessages"/>.</summary>
/// <param name="partition">Their partition.</param>
/// <param name="end">The offset after its newest message.</param>
internal sealed class PolledMessagesBuilder(uint partition, ulong end) : IDisposable
{
    private readonly WireBuffer _buffer = new();
    private uint _count;

    /// <summary>Copies a message. Offsets must ascend.</summary>
    public void Add(in MessageView message)
    {
        ClassicMessage.Write(_buffer, message);
        _count++;
    }

    public PolledMessages Build()
    {
        var length = PollReply.PrefixBytes + _buffer.Length;
        var bytes = FramePool.Rent(length);
        _buffer.Span.CopyTo(bytes.AsSpan(PollReply.PrefixBytes));
        var reply = new PollReply { Partition = partition, CurrentOffset = Math.Max(1, end) - 1, Count = _count, Layout = MessageLayout.Classic };
        return new PolledMessages(new ResponseLease(ClassicDialect.Instance, IggyStatus.Ok, bytes, 0, length), reply);
    }

    public void Dispose() => _buffer.Dispose();
}
