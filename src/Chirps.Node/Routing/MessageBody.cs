using System.Buffers;
using System.Diagnostics;
using System.Numerics;
using Chirps.Engine.Messaging;
using Chirps.Node.Tracing;

namespace Chirps.Node;

/// <summary>The payload of a received message, shared by the <see cref="InboundMessage"/>s of all its subscribers, and reused after the last of them is disposed.</summary>
internal sealed class MessageBody
{
    private const int PooledMax = 16_384;

    /// <summary>A pooled body keeps a buffer up to this size, because the shared array pool holds too few for a full queue.</summary>
    public const int KeptBytesMax = 1024;

    private byte[] _buffer = [];
    private int _start;
    private int _length;
    private bool _isCompacted;

    // One for each InboundMessage, and one for the code that creates them: otherwise a fast first subscriber could free the body before the second has it.
    private int _references;

    private TraceContext _trace;
    private Activity? _activity;
    private IStoredSource? _source;
    private ulong _offset;

    private MessageBody()
    {
    }

    public ActivityContext Trace => _activity?.Context ?? MeshTracing.FromWire(_trace);

    public Activity? Activity => _activity;

    /// <inheritdoc cref="InboundMessage.Origin" />
    public (IStoredSource? Source, ulong Offset) Origin => (_source, _offset);

    public ReadOnlyMemory<byte> Bytes => _buffer.AsMemory(_start, _length);

    /// <summary>The headers, as a <see cref="HeaderBlock"/> that is never reused; <see langword="null"/> for none.</summary>
    public byte[]? Headers { get; private set; }

    /// <inheritdoc cref="InboundMessage.ResentId" />
    public Guid? ResentId { get; private set; }

    /// <summary>Takes a body from the pool and fills it. It has one reference, which belongs to the caller.</summary>
    /// <param name="payload">The payload.</param>
    /// <param name="headers">The headers; empty for none.</param>
    /// <param name="trace">The sender's trace context.</param>
    /// <param name="frames">The assembler of the payload. A large payload is taken over with its buffer, not copied.</param>
    public static MessageBody Rent(ReadOnlySpan<byte> payload, ReadOnlySpan<byte> headers, in TraceContext trace, FrameAssembler? frames = null)
    {
        var body = Pool<MessageBody>.Rent() ?? new MessageBody();
        Prefetch.Start(Pool<MessageBody>.Next?._buffer, Math.Min(payload.Length, KeptBytesMax));
        body._references = 1;
        body._length = payload.Length;
        body._trace = trace;
        body.Headers = headers.IsEmpty ? null : headers.ToArray();
        if (payload.Length > KeptBytesMax && frames?.TryGiveBuffer(payload, out var buffer, out body._start) == true)
        {
            body._buffer = buffer;
        }
        else
        {
            body.Copy(payload);
        }

        return body;
    }

    /// <summary>Starts the activity of the message's receipt, which ends with the body.</summary>
    public void StartTrace(string node, InboundMessage message)
        => _activity = MeshTracing.Source.HasListeners() ? MeshTracing.StartReceive(node, message, _trace) : null;

    /// <summary>Sets the source that is notified when a stored message is finished. Such a body belongs to one subscriber only.</summary>
    public void SetSource(IStoredSource? source, ulong offset, Guid? resentId = null) => (_source, _offset, ResentId) = (source, offset, resentId);

    /// <summary>Moves a large payload out of its pooled buffer, which can be twice its size. Only before another thread has the body.</summary>
    public void Compact()
    {
        if (_length > KeptBytesMax && _buffer.Length - _length > _length / 16)
        {
            ReplaceBuffer(Bytes.Span.ToOwnArray());
        }
    }

    public void AddReference() => Interlocked.Increment(ref _references);

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) != 0)
        {
            return;
        }

        if (_activity is { } activity)
        {
            _activity = null;
            MeshTracing.Stop(activity);
        }

        if (_source is { } source)
        {
            (_source, ResentId) = (null, null);
            source.Finished(_offset, _length + (Headers?.Length ?? 0));
        }

        Headers = null;
        if (_buffer.Length > KeptBytesMax)
        {
            ReplaceBuffer([]);
        }

        Pool<MessageBody>.Return(this, PooledMax);
    }

    private void ReplaceBuffer(byte[] exact)
    {
        if (!_isCompacted)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
        }

        (_buffer, _start, _isCompacted) = (exact, 0, exact.Length > 0);
    }

    private void Copy(ReadOnlySpan<byte> payload)
    {
        if (_buffer.Length < payload.Length)
        {
            _buffer = payload.Length <= KeptBytesMax
                ? new byte[BitOperations.RoundUpToPowerOf2((uint)payload.Length)]
                : ArrayPool<byte>.Shared.Rent(payload.Length);
        }

        payload.CopyTo(_buffer);
    }
}
