using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

internal sealed partial class IggyConnection
{
    private const int ReceiveBytes = 64 * 1024;

    private async Task ReceiveAsync()
    {
        var buffer = FramePool.Rent(ReceiveBytes);
        try
        {
            var start = 0;
            var end = 0;
            while (true)
            {
                var state = Dialect.Frames.TryReadResponse(buffer.AsSpan(start, end - start), _options.ResponseBytesMax, out var head);
                if (state == FrameState.Malformed)
                {
                    throw new InvalidDataException("The server sent an invalid response, or one above the size limit.");
                }

                if (state == FrameState.Ready)
                {
                    start += head.HeaderLength;
                    start += await TakeBodyAsync(head, buffer.AsMemory(start, end - start)).ConfigureAwait(false);
                    continue;
                }

                // The rest is an incomplete header: it moves to the front of the buffer, and further bytes are received after it.
                buffer.AsSpan(start, end - start).CopyTo(buffer);
                end -= start;
                start = 0;
                var read = await _stream.ReadAsync(buffer.AsMemory(end), _stop.Token).ConfigureAwait(false);
                if (read == 0)
                {
                    throw new EndOfStreamException("The server closed the connection.");
                }

                end += read;
                Volatile.Write(ref _lastProgress, _options.Time.GetTimestamp());
            }
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
        finally
        {
            FramePool.Return(buffer);
        }
    }

    /// <summary>Receives the body of a response and completes its request.</summary>
    /// <param name="head">The header of the response.</param>
    /// <param name="received">The bytes received after the header: a part of the body, or the body and more.</param>
    /// <returns>Number of received bytes that belong to the body.</returns>
    private async ValueTask<int> TakeBodyAsync(ResponseHead head, ReadOnlyMemory<byte> received)
    {
        var taken = Math.Min(head.BodyLength, received.Length);
        byte[]? body = null;
        if (head.BodyLength > 0)
        {
            body = FramePool.Rent(head.BodyLength);
            received.Span[..taken].CopyTo(body);
            if (taken < head.BodyLength)
            {
                await ReceiveRestAsync(body.AsMemory(taken, head.BodyLength - taken)).ConfigureAwait(false);
            }
        }

        Deliver(head, body);
        return taken;
    }

    private async ValueTask ReceiveRestAsync(Memory<byte> rest)
    {
        while (!rest.IsEmpty)
        {
            var read = await _stream.ReadAsync(rest, _stop.Token).ConfigureAwait(false);
            if (read == 0)
            {
                throw new EndOfStreamException("The server closed the connection in the middle of a response.");
            }

            rest = rest[read..];
            Volatile.Write(ref _lastProgress, _options.Time.GetTimestamp());
        }
    }

    private void Deliver(in ResponseHead head, byte[]? body)
    {
        PendingRequest? pending;
        lock (_gate)
        {
            // Fail has already completed all requests, and their objects may be in use again.
            if (_failure is not null)
            {
                return;
            }

            Accepted = head.Accepted;
            if (VsrOperation.IsRepeatable(head.Operation))
            {
                Session.Observe(head.ChangeNumber);
            }

            // An eviction rejects a login, or ends the session without belonging to a request.
            var found = head.IsEviction ? _pending.TryDequeueLogin(out pending) : _pending.TryDequeueAnswered(head, out pending);
            if (!found && !head.IsEviction)
            {
                throw new InvalidDataException("The server sent a response that matches no request.");
            }
        }

        if (pending is not null)
        {
            pending.Answer(Open(head, body, pending.Command));
        }

        // In 0.12, these statuses mean that the connection is no longer bound to a session.
        if (head.IsLast || (Dialect.Messages.HasContext && head.Status is IggyStatus.StaleClient or IggyStatus.Unauthenticated))
        {
            throw new InvalidDataException($"The server ended the session: {head.Status} ({(uint)head.Status}).");
        }
    }

    private ResponseLease Open(in ResponseHead head, byte[]? body, IggyCommand command)
    {
        var payloadAt = 0;
        var status = head.Status;
        if (status == IggyStatus.Ok && !Dialect.Frames.TryReadResult(head.Operation, body.AsSpan(0, head.BodyLength), out payloadAt, out status))
        {
            throw new InvalidDataException($"The server sent a malformed result of {command}.");
        }

        return new ResponseLease(Dialect, status, body, payloadAt, head.BodyLength - payloadAt);
    }
}
