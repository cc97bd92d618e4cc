using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;
using Chirps.Tests.Iggy.Protocol;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Iggy.Client;

/// <summary>The server side of one connection, controlled by the test.</summary>
internal sealed class ScriptedPeer(Stream stream, IIggyDialect dialect) : IAsyncDisposable
{
    /// <summary>Returns the next request.</summary>
    public async Task<ReceivedRequest> ReceiveAsync()
    {
        var header = await ReadAsync(dialect.Frames.RequestHeaderBytes);
        Assert.Equal(FrameState.Ready, dialect.Frames.TryReadRequest(header, IggyLimits.FrameBytesMax, out var head));
        return new ReceivedRequest(head, await ReadAsync(head.BodyLength));
    }

    /// <summary>Returns the next request, which must have a given command.</summary>
    public async Task<ReceivedRequest> ReceiveAsync(IggyCommand command)
    {
        var request = await ReceiveAsync();
        Assert.Equal(command, request.Head.Command);
        return request;
    }

    /// <summary>Receives a login and accepts it. Then answers the request for the servers of the cluster.</summary>
    /// <param name="cluster">The encoded list; <see langword="null"/> for a server that has none.</param>
    public async Task<LoginRequest> LogInAsync(byte[]? cluster = null)
    {
        var request = await ReceiveAsync();
        Assert.True(dialect.Bodies.TryReadLogin(request.Head.Command, request.Body, out var login));
        await AnswerAsync(request, IggyStatus.Ok, buffer => dialect.Bodies.WriteLoginReply(buffer, new LoginReply(0, 42, dialect.Version, dialect.ServerVersion)));
        var listing = await ReceiveAsync(IggyCommand.GetClusterMetadata);
        await (cluster is null ? AnswerAsync(listing, IggyStatus.FeatureUnavailable) : AnswerAsync(listing, IggyStatus.Ok, buffer => buffer.WriteBytes(cluster)));
        return login;
    }

    public Task AnswerAsync(ReceivedRequest request, IggyStatus status = IggyStatus.Ok, Action<WireBuffer>? write = null)
        => SendAsync(Frames.Response(dialect, request.Head, status, write));

    /// <summary>Rejects the next login because of its protocol version.</summary>
    public async Task RefuseVersionAsync(string oldest, string newest)
    {
        var refusal = Frames.Response(dialect, (await ReceiveAsync()).Head, IggyStatus.IncompatibleProtocol);
        BitConverter.TryWriteBytes(refusal.AsSpan(144), PackedVersion.Of(newest));
        BitConverter.TryWriteBytes(refusal.AsSpan(148), PackedVersion.Of(oldest));
        await SendAsync(refusal);
    }

    public async Task SendAsync(byte[] bytes) => await stream.WriteAsync(bytes);

    /// <summary>Waits until the client has closed the connection, and ignores what it sends before that.</summary>
    public async Task ExpectEndAsync()
    {
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        var rest = new byte[1024];
        try
        {
            while (await stream.ReadAsync(rest, timeout.Token) > 0)
            {
            }
        }
        catch (IOException)
        {
            // A reset counts as closed too.
        }
    }

    public ValueTask DisposeAsync() => stream.DisposeAsync();

    private async Task<byte[]> ReadAsync(int count)
    {
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        var bytes = new byte[count];
        await stream.ReadExactlyAsync(bytes, timeout.Token);
        return bytes;
    }
}

/// <summary>A received request.</summary>
internal sealed record ReceivedRequest(RequestHead Head, byte[] Body);
