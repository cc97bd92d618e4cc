using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Client;

/// <summary>
/// The result of a poll. Enumerate it with <c>foreach</c>, which does not allocate. It is a view of the receive buffer: dispose
/// it after use, and do not use anything read from it afterwards. Not thread-safe.
/// </summary>
public sealed class PolledMessages : IDisposable
{
    private readonly MessageLayout _layout;
    private ResponseLease _response;
    private int _isReturned;

    internal PolledMessages(in ResponseLease response, in PollReply reply)
    {
        _response = response;
        _layout = reply.Layout;
        Partition = reply.Partition;
        CurrentOffset = reply.CurrentOffset;
        Count = (int)reply.Count;
    }

    private PolledMessages(uint partition) => Partition = partition;

    /// <summary>The polled partition.</summary>
    public uint Partition { get; }

    /// <summary>Offset of the newest message of the partition; 0 if it is empty.</summary>
    public ulong CurrentOffset { get; }

    /// <summary>Number of messages.</summary>
    public int Count { get; }

    /// <summary>Size of the response, in bytes.</summary>
    internal int Bytes => _response.Payload.Length;

    /// <summary>Returns an enumerator over the messages.</summary>
    /// <exception cref="ObjectDisposedException">The object was disposed.</exception>
    public MessageReader GetEnumerator()
    {
        ObjectDisposedException.ThrowIf(_isReturned != 0, this);
        return Count == 0 ? default : new MessageReader(_response.Payload[_response.Dialect.Messages.PollPrefixBytes..], _layout);
    }

    /// <summary>Gets the first message, if there is one.</summary>
    internal bool TryGetFirst(out MessageView first)
    {
        var messages = GetEnumerator();
        var exists = messages.MoveNext();
        first = messages.Current;
        return exists;
    }

    /// <summary>Returns an empty result that did not come from a server.</summary>
    internal static PolledMessages None(uint partition) => new(partition);

    /// <summary>Returns the same messages in another buffer.</summary>
    internal PolledMessages Copy()
    {
        var bytes = FramePool.Rent(Bytes);
        _response.Payload.CopyTo(bytes);
        var reply = new PollReply { Partition = Partition, CurrentOffset = CurrentOffset, Count = (uint)Count, Layout = _layout };
        return new PolledMessages(new ResponseLease(_response.Dialect, _response.Status, bytes, 0, Bytes), reply);
    }

    /// <summary>Returns the receive buffer to the pool.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isReturned, 1) == 0)
        {
            _response.Return();
            _response = default;
        }
    }
}
