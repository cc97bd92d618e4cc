using System.Buffers;
using System.Numerics;
using Chirps.Engine.Membership;
using Chirps.Node.Links;

namespace Chirps.Node.Requests;

/// <summary>Holds the bytes of a <see cref="RequestFrame"/> until its message is settled. Pooled, and used instead of an async method, which would allocate for each request and each answer.</summary>
internal sealed class OutgoingFrame : ISendListener
{
    /// <summary>A pooled frame keeps a buffer up to this size, because the shared array pool holds too few for many concurrent requests.</summary>
    private const int KeptBytesMax = 1024;

    private byte[] _buffer = [];
    private NodeRequests? _requester;
    private ulong _number;

    private OutgoingFrame()
    {
    }

    /// <summary>Sends a frame. Its body is copied before this returns.</summary>
    /// <param name="node">This node.</param>
    /// <param name="target">The receiver.</param>
    /// <param name="frame">The frame.</param>
    /// <param name="settings">The settings of its message.</param>
    /// <param name="requester">Gets the result of the send; <see langword="null"/> if that is of no interest.</param>
    /// <param name="cancellationToken">Gives up the send, without a result.</param>
    public static void Send(MeshNode node, MemberId target, in RequestFrame frame, in SendSettings settings, NodeRequests? requester, CancellationToken cancellationToken)
    {
        var outgoing = Pool<OutgoingFrame>.Rent() ?? new OutgoingFrame();
        var bytes = outgoing.Write(frame);
        (outgoing._requester, outgoing._number) = (requester, frame.Correlation);
        try
        {
            node.Send(target, bytes, frame.MessageTopic, settings with { TracedTopic = frame.TracedTopic }, outgoing, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The requester has canceled the request itself.
        }
    }

    void ISendListener.Settled(int index, in SendResult result, bool isLaneLocked)
    {
        _requester?.EndSend(_number, result);
        Return();
    }

    /// <summary>There is no result: the requester has canceled the request itself.</summary>
    void ISendListener.Failed(int index, Exception exception) => Return();

    private void Return()
    {
        if (_buffer.Length > KeptBytesMax)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = [];
        }

        _requester = null;
        Pool<OutgoingFrame>.Return(this);
    }

    private ReadOnlyMemory<byte> Write(in RequestFrame frame)
    {
        var needed = RequestFrame.HeaderBytesMax + frame.Body.Length;
        if (_buffer.Length < needed)
        {
            _buffer = needed <= KeptBytesMax ? new byte[BitOperations.RoundUpToPowerOf2((uint)needed)] : ArrayPool<byte>.Shared.Rent(needed);
        }

        var header = frame.WriteHeader(_buffer);
        frame.Body.Span.CopyTo(_buffer.AsSpan(header));
        return _buffer.AsMemory(0, header + frame.Body.Length);
    }
}
