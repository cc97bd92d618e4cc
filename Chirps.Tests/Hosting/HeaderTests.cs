using System.Threading.Channels;
using Chirps.Consensus;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

/// <summary>Headers on the messages and requests of <see cref="IMesh"/>.</summary>
public sealed class HeaderTests : IAsyncLifetime
{
    private static readonly MessageHeaders _headers = new() { ["tenant"] = "42", ["empty"] = "", ["city"] = "Zürich 早" };
    private static readonly MessageHeaders _largest = new() { ["k"] = new string('早', (MessageHeaders.BytesMax - 2) / 3) + "!" };

    private readonly MeshHosts _hosts = new();
    private readonly Channel<MeshMessage<string>> _received = Channel.CreateUnbounded<MeshMessage<string>>();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    /// <summary>The largest headers do not fit into a datagram, and the long payload takes over the buffer of its frame.</summary>
    [Theory]
    [InlineData(MessageProfile.Control, 200_000)]
    [InlineData(MessageProfile.Ephemeral, 10)]
    public async Task Subscribers_get_the_headers_of_messages_and_broadcasts_and_the_next_message_has_none(MessageProfile profile, int length)
    {
        var meshes = await StartConnectedAsync();
        using var own = meshes[0].Subscribe<string>("t", Receive);
        using var other = meshes[1].Subscribe<string>("t", Receive);
        var text = new string('x', length);

        foreach (var headers in new[] { _headers, _largest, MessageHeaders.Empty })
        {
            var options = new SendOptions { Headers = headers };
            (await meshes[0].SendToAsync(meshes[1].Self.Id, text, profile, "t", options)).EnsureAccepted();
            Assert.Equal((text, headers, false), await NextAsync());
            (await meshes[0].BroadcastAsync(text, profile, "t", options)).EnsureAccepted();
            Assert.Equal((text, headers, true), await NextAsync());
        }

        (await meshes[1].SendToAsync(meshes[1].Self.Id, "own", profile, "t", new SendOptions { Headers = _headers })).EnsureAccepted();
        Assert.Equal(("own", _headers, false), await NextAsync());
    }

    [Theory]
    [InlineData(MessageProfile.Control, 4 << 20)]
    [InlineData(MessageProfile.Ephemeral, 64 << 10)]
    public async Task Headers_count_toward_the_size_limit_of_the_profile(MessageProfile profile, int limit)
    {
        var meshes = await StartConnectedAsync();
        using var subscription = meshes[1].Subscribe<string>("t", Receive);
        var options = new SendOptions { Headers = new() { ["a"] = "1" } };
        const int HeaderBytes = 2 + 3 + 2;

        var tooLarge = await meshes[0].SendToAsync(meshes[1].Self.Id, new byte[limit - HeaderBytes + 1], profile, "t", options);
        (await meshes[0].SendToAsync(meshes[1].Self.Id, new byte[limit - HeaderBytes], profile, "t", options)).EnsureAccepted();

        Assert.Equal((SendOutcome.Rejected, SendFailure.TooLarge), (tooLarge.Outcome, tooLarge.Reason));
        Assert.Equal(limit - HeaderBytes, (await NextAsync()).Value.Length);
    }

    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    public async Task Headers_count_toward_the_bytes_of_a_subscribers_queue()
    {
        var services = (await _hosts.StartHostAsync("a", configure: static options => options.Limits.SubscriberQueueBytes = 10_000)).Services;
        var mesh = services.GetRequiredService<IMesh>();
        using var unread = services.GetRequiredService<IMeshNode>().Subscribe("t");
        var options = new SendOptions { Headers = _largest };

        var first = await mesh.SendToAsync(mesh.Self.Id, "", MessageProfile.Control, "t", options);
        var second = await mesh.SendToAsync(mesh.Self.Id, "", MessageProfile.Control, "t", options);

        Assert.Equal((SendFailure.None, SendFailure.SubscriberFull), (first.Reason, second.Reason));
    }

    [Fact]
    public async Task Every_kind_of_request_carries_its_headers_to_a_responder_class()
    {
        var caller = (await _hosts.StartHostAsync("a", static services => services.AddChirpsConsensus())).Services;
        await _hosts.StartHostAsync("b", static services => services.AddChirpsConsensus().AddResponder<string, string, Echo>("echo"));
        var (mesh, options) = (caller.GetRequiredService<IMesh>(), new MeshRequestOptions { Headers = _headers, Deadline = MeshFixture.WaitTimeout });
        await MeshFixture.Eventually("b answers", () => mesh.TryGetState<string>(new NodeId("b"), "chirps.answers/echo", out _));

        string?[] replies =
        [
            await mesh.RequestAsync<string, string>(new NodeId("b"), "?", "echo", options),
            await mesh.RequestAnyAsync<string, string>("echo", "?", options),
            (await mesh.RequestAllAsync<string, string>("echo", "?", options).SingleAsync()).Value,
            await caller.GetRequiredService<IOwners>().RequestAsync<string, string>("key", "?", "echo", options),
        ];

        Assert.All(replies, static reply => Assert.Equal($"? {_headers}", reply));
        Assert.Equal("? ", await mesh.RequestAsync<string, string>(new NodeId("b"), "?", "echo", MeshFixture.WaitTimeout));
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    public async Task The_error_callback_gets_the_headers()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var failed = new TaskCompletionSource<MeshMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var subscription = mesh.Subscribe<string>("t", static (_, _, _) => throw new InvalidOperationException(), new SubscribeOptions { OnError = (message, _) => failed.SetResult(message) });

        await mesh.SendToAsync(mesh.Self.Id, "", MessageProfile.Control, "t", new SendOptions { Headers = _headers });

        Assert.Equal(_headers, (await failed.Task.WaitAsync(MeshFixture.WaitTimeout)).Headers);
    }

    /// <summary>Starts two nodes. The first has the hello of the second, without which it drops long Ephemeral messages with headers.</summary>
    private async Task<IMesh[]> StartConnectedAsync()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await MeshFixture.Eventually("a has the hello of b", () => ((Mesh)meshes[0]).Node.Connections.Link(meshes[1].Self.Id.ToMemberId()).Session is { IsPeerKnown: true });
        return meshes;
    }

    private ValueTask Receive(string value, MeshMessage<string> message, CancellationToken cancellationToken) => _received.Writer.WriteAsync(message, cancellationToken);

    private async Task<(string Value, MessageHeaders Headers, bool IsBroadcast)> NextAsync()
    {
        var message = await _received.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        return (message.Value, message.Headers, message.IsBroadcast);
    }

    private sealed class Echo : IMeshResponder<string, string>
    {
        public ValueTask<string> RespondAsync(string request, MeshMessage<string> message, CancellationToken cancellationToken) => ValueTask.FromResult($"{request} {message.Headers}");
    }
}
