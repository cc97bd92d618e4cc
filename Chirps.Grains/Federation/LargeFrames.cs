using System.Buffers;
using System.Buffers.Binary;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Streams;

namespace Chirps.Grains.Federation;

/// <summary>Handles a message that has arrived over a stream.</summary>
/// <returns>Whether the message was accepted.</returns>
internal delegate bool TakeLargeFrames(MemberId from, string topic, ReadOnlySpan<byte> message);

/// <summary>Sends frames that exceed the mesh's message size, each over a separate byte stream named after the topic. Documented in <c>docs/contributors/wire-format.md</c>.</summary>
internal sealed class LargeFrames : IDisposable
{
    private const byte Yes = 1;

    /// <summary>The limit for the bytes that this node receives at the same time.</summary>
    private static readonly long _receivingBytesMax = MemoryShare.AtMost(512 << 20);

    private readonly INodeContext _node;
    private readonly int _bytesMax;
    private readonly TimeSpan _deadline;
    private readonly TakeLargeFrames _take;
    private readonly IDisposable[] _listening;
    private long _receivingBytes;

    public LargeFrames(INodeContext node, int bytesMax, TimeSpan deadline, TakeLargeFrames take)
    {
        (_node, _bytesMax, _deadline, _take) = (node, bytesMax, deadline, take);
        _listening = [.. new[] { Topics.Calls, Topics.CallResults }.Select(topic => node.Listen(topic, stream =>
        {
            _ = Task.Run(() => ReceiveAsync(stream, topic));
            return true;
        }))];
    }

    /// <summary>Sends a message.</summary>
    /// <returns><see cref="Outcome.Rejected"/> if the node certainly did not accept it.</returns>
    public async Task<SendResult> SendAsync(MemberId node, string topic, ReadOnlyMemory<byte> message)
    {
        if (message.Length > _bytesMax)
        {
            return SendResult.Rejected(FailureReason.TooLarge);
        }

        using var limit = new CancellationTokenSource(_deadline);
        var isSent = false;
        try
        {
            using var stream = await _node.OpenStreamAsync(node, topic, isAnswer: topic == Topics.CallResults, limit.Token).ConfigureAwait(false);
            var answer = new byte[4];
            BinaryPrimitives.WriteInt32BigEndian(answer, message.Length);
            await stream.WriteAsync(answer, limit.Token).ConfigureAwait(false);
            if (await stream.ReadAsync(answer.AsMemory(0, 1), limit.Token).ConfigureAwait(false) == 0 || answer[0] != Yes)
            {
                return SendResult.Rejected(FailureReason.SubscriberFull);
            }

            // The receiver handles the message only when it is complete. Until the last byte is sent, the message certainly has no effect.
            await stream.WriteAsync(message[..^1], limit.Token).ConfigureAwait(false);
            isSent = true;
            await stream.WriteAsync(message[^1..], limit.Token).ConfigureAwait(false);
            await stream.ReadExactlyAsync(answer.AsMemory(0, 1), limit.Token).ConfigureAwait(false);
            return answer[0] == Yes ? new SendResult(Outcome.Delivered, default) : SendResult.Rejected(FailureReason.NoSubscriber);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            return isSent ? new SendResult(Outcome.Unknown, default, FailureReason.DeadlinePassed) : SendResult.Rejected(FailureReason.NotConnected);
        }
    }

    public void Dispose() => Array.ForEach(_listening, static one => one.Dispose());

    private async Task ReceiveAsync(NodeStream stream, string topic)
    {
        using var closed = stream;
        using var limit = new CancellationTokenSource(_deadline);
        byte[] buffer = [];
        var length = 0;
        try
        {
            var header = new byte[4];
            await stream.ReadExactlyAsync(header, limit.Token).ConfigureAwait(false);
            var announced = BinaryPrimitives.ReadInt32BigEndian(header);
            length = announced > 0 && announced <= _bytesMax ? announced : 0;
            if (length == 0 || Interlocked.Add(ref _receivingBytes, length) > _receivingBytesMax)
            {
                await stream.WriteAsync(new byte[1], limit.Token).ConfigureAwait(false);
                return;
            }

            header[0] = Yes;
            await stream.WriteAsync(header.AsMemory(0, 1), limit.Token).ConfigureAwait(false);
            buffer = ArrayPool<byte>.Shared.Rent(length);
            await stream.ReadExactlyAsync(buffer.AsMemory(0, length), limit.Token).ConfigureAwait(false);
            header[0] = _take(stream.Peer, topic, buffer.AsSpan(0, length)) ? Yes : (byte)0;
            await stream.WriteAsync(header.AsMemory(0, 1), limit.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // The sender notices the end of the stream too.
        }
        finally
        {
            _ = Interlocked.Add(ref _receivingBytes, -length);
            if (buffer.Length > 0)
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }
    }
}
