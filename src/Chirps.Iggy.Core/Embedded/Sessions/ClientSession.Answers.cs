using System.Net.Sockets;
using System.Threading.Channels;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Executes requests and responds in their order.</summary>
internal sealed partial class ClientSession
{
    private const int AnswersMax = 1024;
    private const int FailedLoginsMax = 5;
    private const int WriteBytes = 32 * 1024;

    /// <summary>An idle writing task continues on the thread that adds a response, which saves a thread switch.</summary>
    private readonly Channel<Answer> _answers = Channel.CreateBounded<Answer>(new BoundedChannelOptions(AnswersMax) { SingleReader = true, AllowSynchronousContinuations = true });
    private readonly WireBuffer _out = new(WriteBytes);

    // Sends are only started here. Every other request awaits the last send, and thereby all before it, so that a poll after a send finds its message.
    private Task _lastSend = Task.CompletedTask;

    private int _failedLogins;

    /// <summary>Number of responses passed to the writing task and not written yet. While it is 0, that task is idle.</summary>
    private int _unwritten;

    /// <summary>Starts a send, or executes any other request after the sends before it.</summary>
    /// <returns>Whether the response is written or queued. If not, the connection ends.</returns>
    private async Task<bool> StartAsync(Answer answer, Memory<byte> payload)
    {
        var head = answer.Head;
        // How requests are executed:
        //   malformed          rejected
        //   cancellation       gets no response
        //   poll that waits    runs concurrently, see ClientSession.Waits.cs
        //   send               started; the next request is read meanwhile
        //   anything else      executed here, after the sends before it
        answer.Start = Dialect.Frames.BeginResponse(answer.Reply, head, IggyStatus.Ok);
        if (!head.Fits(payload.Span))
        {
            answer.Status = Task.FromResult(IggyStatus.InvalidFormat);
        }
        else if (head.Command == IggyCommand.CancelWait && Dialect.Messages.HasContext)
        {
            // The canceled request responds.
            CancelWait(head.RequestNumber);
            answer.Dispose();
            return true;
        }
        else if (IsWait(head.Command))
        {
            if (TryBeginWait(answer, payload))
            {
                return true;
            }

            answer.Status = Task.FromResult(IggyStatus.TooManyWaits);
        }
        else if (head.Command == IggyCommand.SendMessages)
        {
            answer.Status = _server.Handler.HandleAsync(this, head.Command, answer.Keep(payload.Span), answer.Reply, head.Incarnation).AsTask();
            _lastSend = answer.Status;
        }
        else
        {
            await _lastSend.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var status = await _server.Handler.HandleAsync(this, head.Command, payload, answer.Reply, head.Incarnation).ConfigureAwait(false);
            answer.Status = Task.FromResult(status);
            answer.IsLast = status is IggyStatus.StaleClient or IggyStatus.ClientNotFound || CountFailedLogin(status);
        }

        if (answer.Status.IsCompleted && Volatile.Read(ref _unwritten) == 0)
        {
            // No response is outstanding, so the writing task is idle and this task can write, which saves a thread switch. Only this task can add
            // the next response, and waiting polls count as outstanding.
            await WriteAsync(answer, hasMore: false).ConfigureAwait(false);
            return true;
        }

        try
        {
            Interlocked.Increment(ref _unwritten);
            await _answers.Writer.WriteAsync(answer, _reading.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException)
        {
            // The messages belong to the log until it has stored them.
            await answer.Ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }
    }

    /// <summary>Counts a status that reports a failed login. Returns whether the client has now failed too often.</summary>
    private bool CountFailedLogin(IggyStatus status)
    {
        if (status is not (IggyStatus.InvalidCredentials or IggyStatus.ResourceNotFound) || IsLoggedIn)
        {
            return false;
        }

        _failedLogins++;
        return _failedLogins >= FailedLoginsMax;
    }

    private async Task WriteAnswersAsync()
    {
        var reader = _answers.Reader;
        try
        {
            while (await reader.WaitToReadAsync().ConfigureAwait(false))
            {
                while (reader.TryRead(out var answer))
                {
                    await WriteAsync(answer, hasMore: reader.Count > 0).ConfigureAwait(false);
                    Interlocked.Decrement(ref _unwritten);
                }
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // The client is gone, or does not receive its responses.
        }
        finally
        {
            await _abort.CancelAsync().ConfigureAwait(false);
            await foreach (var answer in reader.ReadAllAsync().ConfigureAwait(false))
            {
                await answer.Ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                answer.Dispose();
            }
        }
    }

    /// <summary>Writes a response when it is complete. Small responses are combined with completed ones after them.</summary>
    private async Task WriteAsync(Answer answer, bool hasMore)
    {
        try
        {
            if (!answer.Status.IsCompleted && _out.Length > 0)
            {
                // Sends that were stored together complete together. Yielding lets them complete, so that all their responses share one write.
                await Task.Yield();
                if (!answer.Status.IsCompleted)
                {
                    await FlushAsync().ConfigureAwait(false);
                }
            }

            var status = await answer.Status.ConfigureAwait(false);
            if (status != IggyStatus.Ok)
            {
                answer.Reply.CutTo(answer.Start);
                answer.Start = Dialect.Frames.BeginResponse(answer.Reply, answer.Head, status);
            }

            Dialect.Frames.EndResponse(answer.Reply, answer.Start);
            if (_out.Length + answer.Reply.Length > WriteBytes)
            {
                await FlushAsync().ConfigureAwait(false);
            }

            if (answer.Reply.Length > WriteBytes)
            {
                await SendAsync(answer.Reply.Memory).ConfigureAwait(false);
            }
            else
            {
                _out.WriteBytes(answer.Reply.Span);
            }

            if (!hasMore || answer.IsLast)
            {
                await FlushAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            await answer.Ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            answer.Dispose();
        }
    }

    private async ValueTask FlushAsync()
    {
        if (_out.Length > 0)
        {
            await SendAsync(_out.Memory).ConfigureAwait(false);
            _out.Clear();
        }
    }

    private async ValueTask SendAsync(ReadOnlyMemory<byte> bytes)
    {
        _abort.CancelAfter(_server.Options.TransferTimeout);
        await _stream.WriteAsync(bytes, _abort.Token).ConfigureAwait(false);
        _abort.CancelAfter(Timeout.InfiniteTimeSpan);
    }
}
