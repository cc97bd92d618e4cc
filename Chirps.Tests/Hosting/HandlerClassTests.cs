using System.Threading.Channels;
using Chirps.Hosting;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Tests.Hosting;

public sealed class HandlerClassTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly Journal _journal = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Each_message_of_a_topic_and_of_a_channel_has_a_scope_that_ends_with_its_handler()
    {
        _journal.MayFinish.SetResult();
        var mesh = MeshOf(await StartAsync("a", static services => services.AddSubscriber<string, Recorder>("prices").AddConsumer<string, Recorder>("orders", "billing")));

        (await mesh.SendToAsync(mesh.Self.Id, "price", MessageProfile.Control, "prices")).EnsureAccepted();
        Assert.Equal(["price in scope 1", "finished price", "scope 1 ended"], await _journal.NextAsync(3));

        (await mesh.PublishAsync("orders", "order")).EnsureAccepted();
        Assert.Equal(["order in scope 2", "finished order", "scope 2 ended"], await _journal.NextAsync(3));
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_responder_answers_another_node_and_its_exception_reaches_the_caller()
    {
        var caller = MeshOf(await StartAsync("a", static _ => { }));
        await StartAsync("b", static services => services.AddResponder<int, int, Divider>("share"));
        await MeshFixture.Eventually("a knows b", () => caller.Members.Count == 2);

        Assert.Equal(25, await caller.RequestAnyAsync<int, int>("share", 4, MeshFixture.WaitTimeout));

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => caller.RequestAnyAsync<int, int>("share", 0, MeshFixture.WaitTimeout));
        Assert.Equal(typeof(DivideByZeroException).FullName, failure.HandlerError);
    }

    [Fact]
    public async Task A_message_that_arrives_while_the_host_starts_is_accepted_and_handled_after_the_earlier_services_have_started()
    {
        _journal.MayFinish.SetResult();

        await StartAsync("a", static services => services.AddHostedService<SlowStarter>().AddSubscriber<string, Recorder>("prices"));

        Assert.Equal(["started, and the message was Delivered", "early in scope 1"], await _journal.NextAsync(2));
    }

    [Fact]
    public async Task A_stopping_host_finishes_the_messages_that_have_arrived_before_its_node_leaves()
    {
        var sender = MeshOf(await StartAsync("a", static _ => { }));
        var host = await StartAsync("b", static services => services.AddSubscriber<string, Recorder>("prices"));
        var receiver = MeshOf(host);
        await MeshFixture.Eventually("a knows b", () => sender.Members.Count == 2);
        foreach (var price in new[] { "1", "2" })
        {
            (await sender.SendToAsync(receiver.Self.Id, price, MessageProfile.Control, "prices")).EnsureAccepted();
        }

        var stopping = host.StopAsync();
        await MeshFixture.Eventually("b accepts no more", () => receiver.Status.Subscriptions.All(static one => one.Topic != "prices"));
        Assert.Equal(MemberState.Alive, receiver.Self.State);
        _journal.MayFinish.SetResult();
        await stopping;

        Assert.Equal(["finished 1", "finished 2"], _journal.All().Where(static line => line.StartsWith("finished", StringComparison.Ordinal)));
    }

    [Fact]
    [Expects(LogEvent.MessagesAbandoned)]
    public async Task A_handler_that_outlasts_the_shutdown_time_is_canceled_and_the_node_still_leaves()
    {
        var sender = MeshOf(await StartAsync("a", static _ => { }));
        var host = await StartAsync(
            "b",
            static services => services.AddSubscriber<string, Recorder>("prices").Configure<HostOptions>(static options => options.ShutdownTimeout = TimeSpan.FromMilliseconds(100)));
        await MeshFixture.Eventually("a knows b", () => sender.Members.Count == 2);
        (await sender.SendToAsync(new NodeId("b"), "1", MessageProfile.Control, "prices")).EnsureAccepted();
        Assert.Equal(["1 in scope 1"], await _journal.NextAsync(1));

        // The services are stopped without the host's token, which would leave a busy machine no time for the leave.
        foreach (var service in host.Services.GetServices<IHostedService>().Reverse())
        {
            await service.StopAsync(CancellationToken.None);
        }

        Assert.Equal(["scope 1 ended"], await _journal.NextAsync(1));
        await MeshFixture.Eventually("b has left", () => sender.Members.Any(static member => member.State == MemberState.Left));
    }

    [Fact]
    [Expects(LogEvent.MessagesAbandoned)]
    public async Task Handlers_are_canceled_in_time_while_the_web_server_holds_up_the_stop_and_the_loss_is_logged()
    {
        var log = new WarningLog();
        var host = await StartAsync("a", services => services.AddSubscriber<string, Recorder>("prices").AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)));
        (await MeshOf(host).SendToAsync(new NodeId("a"), "1", MessageProfile.Control, "prices")).EnsureAccepted();
        Assert.Equal(["1 in scope 1"], await _journal.NextAsync(1));
        var options = host.Services.GetRequiredService<IOptions<HostOptions>>().Value;

        options.ShutdownTimeout = TimeSpan.FromMilliseconds(100);
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        Assert.Equal(["scope 1 ended"], await _journal.NextAsync(1));
        Assert.Equal(1, log.Count(LogEvent.MessagesAbandoned));
        options.ShutdownTimeout = MeshFixture.WaitTimeout;
    }

    [Fact]
    public async Task A_host_without_a_node_names_the_missing_call()
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSubscriber<string, Recorder>("prices");
        using var host = builder.Build();

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.EndsWith("Call AddChirps, too.", failure.Message, StringComparison.Ordinal);
    }

    private static IMesh MeshOf(IHost host) => host.Services.GetRequiredService<IMesh>();

    private Task<IHost> StartAsync(string name, Action<IServiceCollection> add) => _hosts.StartHostAsync(name, services => add(services.AddSingleton(_journal).AddScoped<Scope>()));

    private sealed class Journal
    {
        private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
        private int _scopes;

        public TaskCompletionSource MayFinish { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int NextScope() => Interlocked.Increment(ref _scopes);

        public void Add(string line) => _lines.Writer.TryWrite(line);

        public Task<string[]> NextAsync(int count) => _lines.Reader.ReadAllAsync().Take(count).ToArrayAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);

        public IEnumerable<string> All()
        {
            while (_lines.Reader.TryRead(out var line))
            {
                yield return line;
            }
        }
    }

    private sealed class Scope(Journal journal) : IDisposable
    {
        public int Number { get; } = journal.NextScope();

        public void Dispose() => journal.Add($"scope {Number} ended");
    }

    private sealed class Recorder(Journal journal, Scope scope) : IMeshHandler<string>
    {
        public async ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken)
        {
            journal.Add($"{value} in scope {scope.Number}");
            await journal.MayFinish.Task.WaitAsync(cancellationToken);
            journal.Add($"finished {value}");
        }
    }

    private sealed class Divider : IMeshResponder<int, int>
    {
        public ValueTask<int> RespondAsync(int request, MeshMessage<int> message, CancellationToken cancellationToken) => ValueTask.FromResult(100 / request);
    }

    private sealed class SlowStarter(IMesh mesh, Journal journal) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            var receipt = await mesh.SendToAsync(mesh.Self.Id, "early", MessageProfile.Control, "prices", cancellationToken: cancellationToken);
            await MeshFixture.Eventually("the subscription has taken the message", () => mesh.Status.Subscriptions.Any(static one => one is { Topic: "prices", Queued: 0 }));
            journal.Add($"started, and the message was {receipt.Outcome}");
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
