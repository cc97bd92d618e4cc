using System.Net;
using System.Threading.Channels;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Embedded;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Hosting;

/// <summary>Headers of stored messages.</summary>
public sealed class DurableHeaderTests : IAsyncLifetime
{
    private static readonly MessageHeaders _headers = new() { ["tenant"] = "42", ["empty"] = "", ["token"] = new string('ü', 4000) };
    private static readonly SendOptions _options = new() { Headers = _headers };
    private static readonly RetryOptions _once = new() { AttemptsMax = 1 };

    private readonly MeshHosts _hosts = new();
    private readonly Channel<MeshMessage<string>> _received = Channel.CreateUnbounded<MeshMessage<string>>();
    private int _attempts;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Subscribers_get_the_headers_of_durable_messages_and_broadcasts()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        using var subscription = meshes[1].Subscribe<string>("t", Receive);

        (await meshes[0].SendToAsync(meshes[1].Self.Id, "direct", MessageProfile.Durable, "t", _options)).EnsureAccepted();
        Assert.Equal(("direct", _headers), await NextAsync());
        (await meshes[0].BroadcastAsync("to all", MessageProfile.Durable, "t", _options)).EnsureAccepted();
        Assert.Equal(("to all", _headers), await NextAsync());
        (await meshes[0].BroadcastAsync("plain", MessageProfile.Durable, "t")).EnsureAccepted();
        Assert.Equal(("plain", MessageHeaders.Empty), await NextAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.HandlerFailed, LogEvent.DurableMessageGivenUp, LogEvent.ConsumerGaveUp)]
    public async Task A_dead_letter_keeps_its_headers_in_a_replay_and_when_it_is_resent(bool isPublished)
    {
        var services = (await _hosts.StartHostAsync("a")).Services;
        var mesh = services.GetRequiredService<IMesh>();
        var givenUp = new TaskCompletionSource<MeshMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var reader = isPublished
            ? mesh.Consume<string>("orders", "billing", FailOnce, new ConsumeOptions { Retry = _once, OnError = (message, _) => givenUp.SetResult(message) })
            : mesh.Subscribe<string>("orders", FailOnce, new SubscribeOptions { Retry = _once, OnError = (message, _) => givenUp.SetResult(message) });

        var sending = isPublished ? mesh.PublishAsync("orders", "pen", _options) : mesh.SendToAsync(mesh.Self.Id, "pen", MessageProfile.Durable, "orders", _options);
        (await sending).EnsureAccepted();

        Assert.Equal(_headers, (await givenUp.Task.WaitAsync(MeshFixture.WaitTimeout)).Headers);
        await MeshFixture.Eventually("the dead letter is stored", async () => await services.GetRequiredService<IDurableChannels>().FindAsync("orders.dead") is { Messages: 1 });
        Assert.Equal(_headers, (await mesh.ReplayAsync<string>("orders.dead").SingleAsync()).Headers);
        Assert.Equal(1, await services.GetRequiredService<IDurableChannels>().ResendAsync("orders.dead"));
        Assert.Equal(("pen", _headers), await NextAsync());
    }

    [Fact]
    public async Task A_message_that_is_published_with_an_empty_id_gets_a_new_id_and_no_key()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var consumer = mesh.Consume<string>("orders", "billing", (_, message, stop) => _received.Writer.WriteAsync(message, stop));

        var receipt = await mesh.PublishAsync("orders", "pen", new SendOptions(MessageId: Guid.Empty));

        var handled = await _received.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.NotEqual(Guid.Empty, handled.MessageId);
        Assert.Equal((receipt.MessageId, null), (handled.MessageId, handled.Key));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.HandlerFailed, LogEvent.DurableMessageGivenUp, LogEvent.ConsumerGaveUp)]
    public async Task A_message_that_is_given_up_and_resent_twice_keeps_its_id(bool isPublished)
    {
        var services = (await _hosts.StartHostAsync("a")).Services;
        var (mesh, channels) = (services.GetRequiredService<IMesh>(), services.GetRequiredService<IDurableChannels>());
        await using var reader = isPublished
            ? mesh.Consume<string>("orders", "billing", FailTwice, new ConsumeOptions { Retry = _once })
            : mesh.Subscribe<string>("orders", FailTwice, new SubscribeOptions { Retry = _once });
        var receipt = isPublished ? await mesh.PublishAsync("orders", "pen") : await mesh.SendToAsync(mesh.Self.Id, "pen", MessageProfile.Durable, "orders");

        await MeshFixture.Eventually("the dead letter is stored", async () => await channels.FindAsync("orders.dead") is { Messages: 1 });
        Assert.Equal(1, await channels.ResendAsync("orders.dead"));
        await MeshFixture.Eventually("the second dead letter is stored", async () => await channels.FindAsync("orders.dead") is { Messages: 2 });
        Assert.Equal(1, await channels.ResendAsync("orders.dead"));

        var handled = await _received.Reader.ReadAllAsync().Take(3).ToListAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        var dead = await mesh.ReplayAsync<string>("orders.dead").ToListAsync();
        Assert.All(handled.Concat(dead), message => Assert.Equal((receipt.MessageId, null), (message.MessageId, message.Key)));

        ValueTask FailTwice(string value, MeshMessage<string> message, CancellationToken cancellationToken)
        {
            _received.Writer.TryWrite(message);
            return Interlocked.Increment(ref _attempts) <= 2 ? throw new TimeoutException("no database") : default;
        }
    }

    [Fact]
    [Expects(LogEvent.ServerConnectFailed)]
    public async Task A_message_in_the_outbox_keeps_its_headers_across_a_restart()
    {
        var port = FreePort.Take();
        void UseServer(Chirps.Node.MeshOptions options)
        {
            options.Mesh.Seeds.Nodes = [];
            options.Backends.Iggy.Url = $"iggy://iggy:secret@127.0.0.1:{port}?dialect=classic";
        }

        var first = await _hosts.StartHostAsync("a", configure: UseServer);
        Assert.Equal(SendOutcome.Queued, (await first.Services.GetRequiredService<IMesh>().PublishAsync("orders", "pen", _options)).Outcome);
        await _hosts.KillAsync(first.Services.GetRequiredService<IMesh>());

        var settings = new EmbeddedIggyOptions { Endpoint = new IPEndPoint(IPAddress.Loopback, port), DataDirectory = Path.Combine(_hosts.DataDirectory, "server"), Password = "secret" };
        await using var server = await EmbeddedIggyServer.StartAsync(settings, TimeProvider.System, NullLoggerFactory.Instance);
        var second = await _hosts.StartHostAsync("a", configure: UseServer);
        second.Services.GetRequiredService<IMesh>().Consume<string>("orders", "billing", Receive);

        Assert.Equal(("pen", _headers), await NextAsync());
        await second.StopAsync();
    }

    [Fact]
    public async Task Headers_count_toward_the_size_limit_of_a_stored_message()
    {
        var mesh = (await _hosts.StartHostAsync("a", configure: static options => options.Limits.DurableBytes = 9000)).Services.GetRequiredService<IMesh>();

        SendReceipt[] receipts = [await mesh.PublishAsync("orders", new byte[1000], _options), await mesh.SendToAsync(mesh.Self.Id, new byte[1000], MessageProfile.Durable, "t", _options)];

        Assert.All(receipts, static receipt => Assert.Equal((SendOutcome.Rejected, SendFailure.TooLarge), (receipt.Outcome, receipt.Reason)));
    }

    private ValueTask Receive(string value, MeshMessage<string> message, CancellationToken cancellationToken) => _received.Writer.WriteAsync(message, cancellationToken);

    private ValueTask FailOnce(string value, MeshMessage<string> message, CancellationToken cancellationToken)
        => Interlocked.Increment(ref _attempts) == 1 ? throw new TimeoutException("no database") : Receive(value, message, cancellationToken);

    private async Task<(string, MessageHeaders)> NextAsync()
    {
        var message = await _received.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        return (message.Value, message.Headers);
    }
}
