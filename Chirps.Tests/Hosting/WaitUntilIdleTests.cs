using System.Collections.Concurrent;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Postgres;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Hosting;

public sealed class WaitUntilIdleTests : IAsyncLifetime
{
    private const int Hops = 10;

    private readonly MeshHosts _hosts = new();
    private readonly ConcurrentQueue<int> _handled = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task It_waits_for_what_handlers_publish_but_not_for_a_channel_without_a_consumer()
    {
        var (services, mesh) = await StartAsync();
        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);
        await using var ping = Forward(mesh, "ping", "pong");
        await using var pong = Forward(mesh, "pong", "ping");

        await mesh.PublishAsync("unread", 1);
        await mesh.PublishAsync("ping", 1);
        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);

        Assert.Equal(Enumerable.Range(1, Hops), _handled.Distinct());
    }

    [Fact]
    public async Task It_waits_for_a_delayed_message_that_is_due_but_not_for_a_later_one()
    {
        var (services, mesh) = await StartAsync();
        await using var ping = Forward(mesh, "ping", "pong");

        await mesh.PublishAtAsync("ping", 1, DateTimeOffset.UtcNow.AddDays(1));
        await mesh.PublishAtAsync("ping", Hops, DateTimeOffset.UnixEpoch);
        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);

        Assert.Equal([Hops], _handled.Distinct());
    }

    [Fact]
    public async Task It_does_not_wait_for_a_delayed_message_that_is_due_only_by_the_clock_of_the_machine()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow.AddDays(-2));
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<TimeProvider>(clock));
        var mesh = host.Services.GetRequiredService<IMesh>();
        await mesh.PublishAtAsync("ping", 1, clock.GetUtcNow().AddMinutes(30));

        await host.Services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);

        Assert.Equal(1, await mesh.MakeDelayedDueAsync());
    }

    [Fact]
    public async Task It_does_not_wait_for_the_messages_before_the_start_of_a_group()
    {
        var (services, mesh) = await StartAsync();
        await mesh.PublishAsync("ping", Hops);
        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);
        await using var late = mesh.Consume<int>("ping", "late", static (_, _, stop) => new(Task.Delay(Timeout.Infinite, stop)), new ConsumeOptions { Start = ConsumeStart.End });

        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_test_mesh_waits_for_the_consumers_of_all_its_nodes_but_a_killed_one()
    {
        await using var mesh = await TestMesh.StartAsync(3, options: MeshFixture.UseLongTimeouts);
        using var ping = Forward(mesh[0], "ping", "pong");
        using var pong = Forward(mesh[1], "pong", "ping");
        using var lost = mesh[2].Consume<int>("lost", "forward", static (_, _, _) => default);
        mesh.Kill(2);

        await mesh[0].PublishAsync("lost", 1);
        await mesh[0].PublishAsync("ping", 1);
        await mesh.WaitUntilIdleAsync(MeshFixture.WaitTimeout);

        Assert.Equal(Enumerable.Range(1, Hops), _handled.Distinct());
    }

    [Fact]
    public async Task Its_timeout_names_what_still_waits()
    {
        var (services, mesh) = await StartAsync();
        var mayFinish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await mesh.PublishAsync("orders", 1);
        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);
        using var billing = mesh.Consume<int>("orders", "billing", (_, _, stop) => new(mayFinish.Task.WaitAsync(stop)));

        var timeout = await Assert.ThrowsAsync<TimeoutException>(() => services.WaitUntilIdleAsync(TimeSpan.Zero));

        Assert.Contains("1 of channel 'orders' for group 'billing'", timeout.Message, StringComparison.Ordinal);
        mayFinish.SetResult();
        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task It_throws_the_error_of_a_dead_letter_until_that_is_discarded()
    {
        var (services, mesh) = await StartAsync();
        var once = new ConsumeOptions { Retry = new RetryOptions { AttemptsMax = 1 } };
        await using var billing = mesh.Consume<int>("orders", "billing", static (_, _, _) => throw new FormatException("no such card"), once);
        await mesh.PublishAsync("orders", 1);

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => services.WaitUntilIdleAsync(MeshFixture.WaitTimeout));

        Assert.Matches("'orders' is a dead letter of .*billing.*no such card", failure.Message);
        await services.GetRequiredService<IDurableChannels>().DiscardDeadLettersAsync("orders.dead", new DeadLetterFilter());
        await services.WaitUntilIdleAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    public async Task A_test_node_without_a_database_says_how_to_give_it_one()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres();
        builder.WebHost.UseKestrelCore().UseChirpsTestNode();
        await using var app = builder.Build();

        var failure = Assert.Throws<InvalidOperationException>(app.Services.GetRequiredService<IMesh>().EnsurePostgres);

        Assert.Contains("UseChirpsTestNode(database: connectionString)", failure.Message, StringComparison.Ordinal);
    }

    private async Task<(IServiceProvider Services, IMesh Mesh)> StartAsync()
    {
        var host = await _hosts.StartHostAsync("a");
        return (host.Services, host.Services.GetRequiredService<IMesh>());
    }

    private IMeshSubscription Forward(IMesh mesh, string from, string to) => mesh.Consume<int>(from, "forward", async (hop, _, stop) =>
    {
        _handled.Enqueue(hop);
        if (hop < Hops)
        {
            await mesh.PublishAsync(to, hop + 1, cancellationToken: stop);
        }
    });
}
