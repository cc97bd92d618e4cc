using Chirps.Node;
using Chirps.Node.Links;

namespace Chirps.Hosting;

/// <summary>The task of a Control send. It is not pooled, so callers may await it twice, or never.</summary>
/// <remarks>The receipt is created on the transport thread when the acknowledgement arrives. Only the awaiting code is then scheduled on the thread pool.</remarks>
internal sealed class ReceiptTask : TaskCompletionSource<SendReceipt>, ISendListener
{
    private readonly IDisposable? _buffer;

    private ReceiptTask(IDisposable? buffer)
        : base(TaskCreationOptions.RunContinuationsAsynchronously) => _buffer = buffer;

    /// <summary>Sends a message of any profile, and releases its payload afterwards. Exceptions are in the task.</summary>
    public static ValueTask<SendReceipt> Send(IMeshNode node, NodeId target, EncodedValue payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
    {
        if (profile != MessageProfile.Control || node is not MeshNode own)
        {
            return SendAndAwaitAsync(node, target, payload, profile, topic, options, cancellationToken);
        }

        var receipt = new ReceiptTask(payload.Buffer);
        try
        {
            own.Send(target.ToMemberId(), payload.Bytes, topic, options.ToSettings(), receipt, cancellationToken);
        }
        catch (Exception exception)
        {
            receipt.Failed(index: 0, exception);
        }

        return new(receipt.Task);
    }

    public void Settled(int index, in SendResult result, bool isLaneLocked)
    {
        _buffer?.Dispose();
        TrySetResult(result.ToReceipt());
    }

    public void Failed(int index, Exception exception)
    {
        _buffer?.Dispose();
        this.SetFailure(exception);
    }

    private static async ValueTask<SendReceipt> SendAndAwaitAsync(
        IMeshNode node, NodeId target, EncodedValue payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
    {
        using (payload)
        {
            return (await node.SendAsync(target.ToMemberId(), payload.Bytes, profile.ToProfile(), topic, options.ToSettings(), cancellationToken).ConfigureAwait(false)).ToReceipt();
        }
    }
}
