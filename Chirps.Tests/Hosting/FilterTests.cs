using System.Collections.Concurrent;
using Chirps.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

public sealed class FilterTests : IAsyncLifetime
{
    private static readonly MessageHeaders _ofAda = new() { ["tenant"] = "ada" };

    private readonly MeshHosts _hosts = new();
    private readonly ConcurrentQueue<string> _journal = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData("subscriber")]
    [InlineData("consumer")]
    [InlineData("responder")]
    public async Task Filters_run_once_in_their_order_and_set_the_tenant_before_the_handler_is_created(string kind)
    {
        var mesh = await StartAsync(static services => services.AddMeshFilter<TenantFilter>()
            .AddSubscriber<string, Handler>("prices")
            .AddConsumer<string, Handler>("orders", "billing")
            .AddResponder<string, string, Handler>("quotes")
            .AddMeshFilter<Inner>()
            .AddMeshFilter<TenantFilter>());

        await (kind switch
        {
            "subscriber" => mesh.SendToAsync(mesh.Self.Id, "tea", MessageProfile.Control, "prices", new SendOptions { Headers = _ofAda }).AsTask(),
            "consumer" => mesh.PublishAsync("orders", "tea", new SendOptions { Headers = _ofAda }).AsTask(),
            _ => (Task)AskAsync(mesh),
        });

        await AssertJournalAsync("outer begins", "inner for ada", "tea for ada", "outer ends");
    }

    [Fact]
    public async Task The_filter_of_one_consumer_is_the_innermost_and_a_delegate_has_none()
    {
        var mesh = await StartAsync(static services => services.AddConsumer<string, Handler, Inner>("orders", "billing")
            .AddResponder<string, string, Handler>("quotes")
            .AddMeshFilter<TenantFilter>());
        using var echo = mesh.Respond<string, string>("echo", static (text, _, _) => new(text));

        await mesh.RequestAsync<string, string>(mesh.Self.Id, "mate", "echo", MeshFixture.WaitTimeout);
        Assert.Equal("tea for ada", await AskAsync(mesh));
        await mesh.PublishAsync("orders", "chai", new SendOptions { Headers = _ofAda });

        await AssertJournalAsync("outer begins", "tea for ada", "outer ends", "outer begins", "inner for ada", "chai for ada", "outer ends");
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_request_fails_if_a_filter_does_not_call_the_responder()
    {
        var mesh = await StartAsync(static services => services.AddMeshFilter<Skipping>().AddResponder<string, string, Handler>("quotes"));

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(mesh));

        Assert.Contains("has not replied", failure.Message, StringComparison.Ordinal);
        Assert.Empty(_journal);
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_filter_cannot_run_the_handler_twice_in_one_scope()
    {
        var mesh = await StartAsync(static services => services.AddMeshFilter<Repeating>().AddResponder<string, string, Handler>("quotes"));

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(mesh));

        Assert.Contains("Repeating has called the handler twice", failure.Message, StringComparison.Ordinal);
        Assert.Single(_journal);
    }

    [Fact]
    [Expects(LogEvent.ClassLeftOut)]
    public async Task A_node_takes_no_work_for_a_class_whose_filter_cannot_be_created()
    {
        var mesh = await StartAsync(static services => services.AddMeshFilter<Incomplete>().AddResponder<string, string, Handler>("quotes"));

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(mesh));

        Assert.Equal(MeshRequestFailure.NoHandler, failure.Failure);
    }

    private static Task<string> AskAsync(IMesh mesh)
        => mesh.RequestAsync<string, string>(mesh.Self.Id, "tea", "quotes", new MeshRequestOptions { Headers = _ofAda, Deadline = MeshFixture.WaitTimeout });

    private async Task<IMesh> StartAsync(Action<IServiceCollection> add)
    {
        var host = await _hosts.StartHostAsync("a", services => add(services.AddSingleton(_journal).AddScoped<Tenant>()));
        return host.Services.GetRequiredService<IMesh>();
    }

    private async Task AssertJournalAsync(params string[] expected)
    {
        await MeshFixture.Eventually("the calls have ended", () => _journal.Count >= expected.Length);
        Assert.Equal(expected, _journal);
    }

    private sealed class Tenant
    {
        public string? Name { get; set; }
    }

    private sealed class TenantFilter(Tenant tenant, ConcurrentQueue<string> journal) : IMeshFilter
    {
        public async ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
        {
            journal.Enqueue("outer begins");
            tenant.Name = message.Headers["tenant"];
            await handle();
            journal.Enqueue("outer ends");
        }
    }

    private sealed class Inner(Tenant tenant, ConcurrentQueue<string> journal) : IMeshFilter
    {
        private readonly string? _tenant = tenant.Name;

        public ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
        {
            journal.Enqueue($"inner for {_tenant}");
            return handle();
        }
    }

    private sealed class Skipping : IMeshFilter
    {
        public ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken) => default;
    }

    private sealed class Repeating : IMeshFilter
    {
        public async ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
        {
            await handle();
            await handle();
        }
    }

    private sealed class Incomplete(Uri missing) : IMeshFilter
    {
        public ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken) => missing.IsFile ? default : handle();
    }

    private sealed class Handler(Tenant tenant, ConcurrentQueue<string> journal) : IMeshHandler<string>, IMeshResponder<string, string>
    {
        private readonly string? _tenant = tenant.Name;

        public async ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken)
            => await RespondAsync(value, message, cancellationToken);

        public ValueTask<string> RespondAsync(string request, MeshMessage<string> message, CancellationToken cancellationToken)
        {
            var text = $"{request} for {_tenant}";
            journal.Enqueue(text);
            return new(text);
        }
    }
}
