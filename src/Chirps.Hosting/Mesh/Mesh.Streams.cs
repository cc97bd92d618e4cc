using Chirps.Hosting.Streams;
using Chirps.Node.Streams;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <content>Byte streams.</content>
internal sealed partial class Mesh
{
    /// <summary>How long the end of a stream that its handler has disposed of waits for the handler's result. It is limited, because the handler may in turn wait for the other node.</summary>
    private static readonly TimeSpan _resultWait = TimeSpan.FromSeconds(2);

    public async Task<MeshStream> OpenStreamAsync(NodeId target, string service, CancellationToken cancellationToken)
    {
        var stream = await _node.Streams.OpenAsync(target.ToMemberId(), service, cancellationToken).ConfigureAwait(false);
        return new MeshNodeStream(stream, stream.Dispose);
    }

    public async Task UseStreamAsync(NodeId target, string service, Func<MeshStream, Task> use, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(use);
        var stream = await _node.Streams.OpenAsync(target.ToMemberId(), service, cancellationToken).ConfigureAwait(false);
        await UseAsync(stream, use).ConfigureAwait(false);
    }

    public IDisposable AcceptStreams(string service, Func<MeshStream, CancellationToken, Task> handler)
    {
        ThrowIfStopped();
        ArgumentNullException.ThrowIfNull(handler);
        return _node.Streams.Listen(service, stream =>
        {
            _ = Task.Run(() => HandleAsync(stream, handler));
            return true;
        });
    }

    private async Task HandleAsync(NodeStream stream, Func<MeshStream, CancellationToken, Task> handler)
    {
        await UseAsync(stream, RunAndLogAsync).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task RunAndLogAsync(MeshStream used)
        {
            try
            {
                await handler(used, stream.Lost).ConfigureAwait(false);
            }
            catch (Exception exception) when (!stream.Lost.IsCancellationRequested)
            {
                LogStreamFailed(_logger, stream.Service, stream.Peer.ToString(), exception);
                throw;
            }
        }
    }

    private async Task UseAsync(NodeStream stream, Func<MeshStream, Task> use)
    {
        using var ending = new GuardedTimer(stream.Dispose, _logger);
        try
        {
            await use(new MeshNodeStream(stream, EndSoon)).ConfigureAwait(false);
        }
        catch
        {
            // Close with an error, so that the other node does not take the end of the stream for success.
            stream.Close(StreamFailure.Closed);
            throw;
        }
        finally
        {
            await stream.DisposeAsync().ConfigureAwait(false);
        }

        // A using statement disposes of the stream before an exception leaves the handler.
        void EndSoon()
        {
            stream.EndUse();
            ending.Change(_resultWait, Timeout.InfiniteTimeSpan);
        }
    }

    private static MeshStreamException ErrorOf(StreamFailure failure, string text, int? code) => new(text, (MeshStreamFailure)failure, code);

    [LoggerMessage(2720, LogLevel.Error, "The handler of stream {Service} from {Peer} failed")]
    private static partial void LogStreamFailed(ILogger logger, string service, string peer, Exception exception);
}
