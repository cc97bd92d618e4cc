using System.Collections.Concurrent;
using System.Text;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>Another program publishes to a group with a client of Iggy.</summary>
[Trait(TestServer.Trait, "Iggy")]
public sealed class ForeignMessageTests : IAsyncLifetime
{
    private readonly WarningLog _log = new();
    private readonly ConcurrentQueue<MeshMessage<int>> _handled = new();
    private TestServer _server = null!;
    private MeshHosts _hosts = null!;
    private IMesh _mesh = null!;
    private IDurableChannels _channels = null!;

    public async Task InitializeAsync()
    {
        _server = await TestServer.StartAsync();
        _hosts = new MeshHosts { Server = _server };
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_log)));
        (_mesh, _channels) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>());
        await _channels.SetPartitionsAsync("jobs", 1);
    }

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Messages_with_only_a_key_wait_only_for_that_key()
    {
        await SendAsync(1, ("chirps.key", "slow"));
        await SendAsync(2, ("chirps.key", "slow"));
        await SendAsync(3, ("chirps.key", "fast"));

        await ConsumeAsync(count: 3, firstWaitsFor: 3);

        Assert.Equal([(3, "fast"), (1, "slow"), (2, "slow")], _handled.Select(static one => (one.Value, one.Key)));
        Assert.All(_handled, static one => Assert.Equal((default, "jobs", Guid.Empty), (one.From, one.Topic, one.MessageId)));
    }

    [Fact]
    public async Task Messages_without_a_key_keep_the_order_of_their_partition()
    {
        await SendAsync(1, ("chirps.topic", "created"));
        await SendAsync(2, ("chirps.topic", "paid"));
        await SendAsync(3);
        await SendAsync(4, ("chirps.key", "other"));

        await ConsumeAsync(count: 4, firstWaitsFor: 4);

        Assert.Equal([(4, "jobs"), (1, "created"), (2, "paid"), (3, "jobs")], _handled.Select(static one => (one.Value, one.Topic)));
    }

    [Fact]
    [Expects(LogEvent.InvalidHeader)]
    public async Task An_invalid_header_is_reported_once_and_the_others_are_used()
    {
        await SendAsync(1, ("chirps.from", "my service"), ("chirps.key", "k"), ("chirps.header.tenant", "t"));
        await SendAsync(2, ("chirps.from", "my service"), ("chirps.key", "k"), ("chirps.header.tenant", "t"));
        await SendAsync(3, ("chirps.header.a b", "c"), ("chirps.key", "k"), ("chirps.header.tenant", "t"));

        await ConsumeAsync(count: 3);

        Assert.All(_handled, static one => Assert.Equal(("k", "t"), (one.Key, Assert.Single(one.Headers).Value)));
        Assert.Equal(2, _log.Count(LogEvent.InvalidHeader));
        Assert.Single(_log.Texts, static text => text.Contains("chirps.from", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task A_dead_letter_keeps_the_valid_headers()
    {
        await SendAsync(1, ("chirps.key", "k"), ("chirps.header.tenant", "t"));

        await using var group = _mesh.Consume<bool>("jobs", "workers", static (_, _, _) => default);

        await MeshFixture.Eventually("it is given up", () => _log.Count(LogEvent.ConsumerGaveUp) > 0);
        await MeshFixture.Eventually("the outbox is empty", () => _channels.Status.Outbox.Messages == 0);
        var letter = Assert.Single(await _channels.ListDeadLettersAsync("jobs.dead").ToArrayAsync());
        Assert.Equal(("k", "t"), (letter.Key, Assert.Single(letter.Headers).Value));
    }

    private async Task SendAsync(int number, params (string Key, string Value)[] headers)
    {
        var encoded = headers.Aggregate(new UserHeadersBuilder(), static (builder, header) => builder.Add(header.Key, header.Value));
        var message = new IggyMessage(Encoding.UTF8.GetBytes($"{number}")) { UserHeaders = encoded.ToArray() };
        await _server.Client.SendAsync(_server.Stream, "jobs", Partitioning.To(0), message);
    }

    /// <param name="count">The number of messages.</param>
    /// <param name="firstWaitsFor">The message that must be handled before the handler of message 1 continues.</param>
    private async Task ConsumeAsync(int count, int firstWaitsFor = 0)
    {
        var passed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var group = _mesh.Consume<int>("jobs", "workers", async (number, message, stopping) =>
        {
            if (number == 1 && firstWaitsFor > 0)
            {
                await passed.Task.WaitAsync(stopping);
            }

            _handled.Enqueue(message);
            if (number == firstWaitsFor)
            {
                passed.SetResult();
            }
        }, new ConsumeOptions { Concurrency = 4, HandoverTimeout = TimeSpan.Zero });
        await MeshFixture.Eventually("all are handled", () => _handled.Count == count);
    }
}
