using System.Runtime.CompilerServices;
using Chirps.Node;

namespace Chirps.Hosting;

/// <summary>The task of a send.</summary>
/// <remarks>
/// The receipt is created on the transport thread when the acknowledgement arrives. Only the awaiting code is then scheduled on the thread pool. An async method would cause an additional switch for each send.
/// </remarks>
internal sealed class ReceiptTask : TaskCompletionSource<SendReceipt>
{
    private readonly EncodedValue _payload;
    private readonly ConfiguredValueTaskAwaitable<SendResult>.ConfiguredValueTaskAwaiter _send;

    private ReceiptTask(ValueTask<SendResult> send, EncodedValue payload)
        : base(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        _payload = payload;
        _send = send.ConfigureAwait(false).GetAwaiter();
        _send.UnsafeOnCompleted(Finish);
    }

    /// <summary>Sends a message, and releases its payload afterwards.</summary>
    public static Task<SendReceipt> Send(IMeshNode node, NodeId target, EncodedValue payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
    {
        ValueTask<SendResult> send;
        try
        {
            send = node.SendAsync(target.ToMemberId(), payload.Bytes, profile.ToProfile(), topic, options.ToSettings() with { ContinuesInline = true }, cancellationToken);
        }
        catch (Exception exception)
        {
            send = ValueTask.FromException<SendResult>(exception);
        }

        return send.IsCompleted ? Finished(send, payload) : new ReceiptTask(send, payload).Task;
    }

    private static async Task<SendReceipt> Finished(ValueTask<SendResult> send, EncodedValue payload)
    {
        using (payload)
        {
            return (await send.ConfigureAwait(false)).ToReceipt();
        }
    }

    private void Finish()
    {
        SendReceipt receipt;
        try
        {
            receipt = _send.GetResult().ToReceipt();
        }
        catch (Exception exception)
        {
            SetFromTask(Finished(ValueTask.FromException<SendResult>(exception), _payload));
            return;
        }

        _payload.Dispose();
        SetResult(receipt);
    }
}
