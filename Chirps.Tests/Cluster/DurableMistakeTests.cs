using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.StreamProvider;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Tests.Cluster;

/// <summary>Deactivates after each message, and resumes with the token of the last one.</summary>
public sealed class ShortLivedListener(Ledger ledger, ConcurrentQueue<string> activated) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
    {
        var inbox = ledger.Of(handleFactory.StreamId);
        return handleFactory.Create<DurableEntry>().ResumeAsync(HandleAsync, inbox.Tokens.LastOrDefault());

        Task HandleAsync(DurableEntry entry, StreamSequenceToken? token)
        {
            DeactivateOnIdle();
            return inbox.OnNextAsync(DurableObserver.Number(entry), token);
        }
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        activated.Enqueue(this.GetPrimaryKeyString());
        return Task.CompletedTask;
    }
}

/// <summary>Programs that use <c>chirps-durable</c> as they would use another provider.</summary>
public sealed class DurableMistakeTests
{
    private readonly ConcurrentQueue<string> _activated = new();

    [Fact]
    [Trait("Group", "waits")]
    public async Task An_implicit_subscriber_continues_after_its_token_and_is_not_activated_for_the_channels_of_Chirps()
    {
        await using var cluster = await StartAsync<ShortLivedListener>();
        await cluster.PublishAsync(StreamId.Create("deposits", "ann"), 1);

        foreach (var number in Enumerable.Range(0, 5))
        {
            await Durable<DurableEntry>(cluster, ChirpsStreams.Durable("orders")).OnNextAsync(DurableCluster.Entry(number));
            await cluster.Ledger.Of("orders").AssertGetsAsync([.. Enumerable.Range(0, number + 1)]);
        }

        Assert.NotNull(await cluster.Channels.FindAsync(DurableChannels.Broadcast));
        Assert.DoesNotContain(_activated, DurableChannels.IsReserved);
        Assert.DoesNotContain(cluster.Channel, _activated);
    }

    [Fact]
    [Expects(LogEvent.ImplicitClassDoesNotFit)]
    [Trait("Group", "waits")]
    public async Task A_class_with_Guid_keys_gets_its_channel_and_keeps_no_other_one_from_its_subscribers()
    {
        await using var cluster = await StartAsync<GuidListener>();
        var channel = Guid.NewGuid().ToString("N");
        var orders = cluster.Ledger.Of("explicit");
        await Durable<DurableEntry>(cluster, ChirpsStreams.Durable("orders")).SubscribeAsync((entry, token) => orders.OnNextAsync(DurableObserver.Number(entry), token), DurableToken.Beginning);

        await Durable<DurableEntry>(cluster, ChirpsStreams.Durable("orders")).OnNextAsync(DurableCluster.Entry(1));
        await Durable<DurableEntry>(cluster, ChirpsStreams.Durable(channel)).OnNextAsync(DurableCluster.Entry(2));

        await cluster.Ledger.Of(channel).AssertGetsAsync(2);
        await orders.AssertGetsAsync(1);
        Assert.Empty(cluster.Ledger.Of("orders").Tokens);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans")]
    [Trait("Group", "waits")]
    public async Task Another_namespace_is_refused_and_another_type_makes_dead_letters()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var provider = cluster.Silo.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider);
        var inbox = new Inbox<string>();
        await cluster.Stream().OnNextAsync(DurableCluster.Entry(1));

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => provider.GetStream<string>("accounts-of-users", "ann").SubscribeAsync(inbox));
        await provider.GetStream<string>(ChirpsStreams.Durable(DurableCluster.Channel)).SubscribeAsync(inbox, DurableToken.Resume("billing"));

        Assert.Contains("AddChirpsStreams(name)", refusal.Message, StringComparison.Ordinal);
        await MeshFixture.Eventually("the subscriber is told", () => !inbox.Errors.IsEmpty);
        await (await cluster.SubscribeAsync(DurableToken.Beginning, channel: "orders.dead")).Until(1);
    }

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task A_subscriber_that_fails_while_its_host_stops_is_retried_with_pauses_and_makes_no_dead_letter()
    {
        await using var hosts = new MeshHosts();
        var host = hosts.Build("a", HostKind.Silo, configure: static options => options.Backends.Iggy.StreamRetry.AttemptsMax = 1);
        await host.StartAsync();
        var channels = host.Services.GetRequiredService<IDurableChannels>();
        var orders = OrdersOf(host);
        var attempts = new ConcurrentQueue<long>();
        await orders.SubscribeAsync(HandleAsync, DurableToken.Resume("billing"));

        await orders.OnNextAsync(DurableCluster.Entry(1));

        await MeshFixture.Eventually("it is tried again or given up", async () => attempts.Count == 4 || await channels.FindAsync("orders.dead") is not null);
        Assert.Null(await channels.FindAsync("orders.dead"));
        Assert.All(attempts.Zip(attempts.Skip(1), Stopwatch.GetElapsedTime), static pause => Assert.True(pause.TotalMilliseconds > 100, $"repeated after {pause}"));
        await host.StopAsync();

        Task HandleAsync(DurableEntry order, StreamSequenceToken? token)
        {
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            attempts.Enqueue(Stopwatch.GetTimestamp());
            return attempts.Count < 4 ? throw new ObjectDisposedException("database") : Task.CompletedTask;
        }
    }

    [Theory]
    [InlineData(false, 0, 1)]
    [InlineData(false, 3, 0)]
    [InlineData(true, 0, 0)]
    [Expects("Orleans", LogEvent.RewindInterrupted)]
    [Trait("Group", "waits")]
    public async Task A_stop_warns_of_a_rewind_that_has_no_name_and_has_not_ended(bool isNamed, int handled, int warnings)
    {
        var (log, calls) = (new RecordingLogger(), 0);
        await using var hosts = new MeshHosts();
        var host = hosts.Build("a", HostKind.Silo, services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)));
        await host.StartAsync();
        var orders = OrdersOf(host);
        await orders.OnNextBatchAsync(Enumerable.Range(0, 3).Select(static number => DurableCluster.Entry(number)));
        await orders.SubscribeAsync(HandleAsync, isNamed ? DurableToken.Resume("billing") : DurableToken.Beginning);
        await MeshFixture.Eventually("it fails or has all", () => calls >= Math.Max(1, handled));

        await host.StopAsync();

        Assert.Equal(warnings, log.At(LogLevel.Warning).Count(static line => line.Contains("of its rewind left", StringComparison.Ordinal)));

        Task HandleAsync(DurableEntry order, StreamSequenceToken? token) => Interlocked.Increment(ref calls) > handled ? throw new IOException("database") : Task.CompletedTask;
    }

    private static IAsyncStream<DurableEntry> OrdersOf(IHost host)
        => host.Services.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));

    private static IAsyncStream<T> Durable<T>(StreamCluster cluster, StreamId id)
        => cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<T>(id);

    private async Task<StreamCluster> StartAsync<TGrain>()
    {
        var cluster = new StreamCluster { Silos = 1, Configure = silo => silo.Services.AddSingleton(_activated).AddSingleton<IGrainPropertiesProvider, ImplicitBinding<TGrain>>() };
        await cluster.InitializeAsync();
        return cluster;
    }
}

public sealed class GuidListener(Ledger ledger) : Grain, IGrainWithGuidKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
        => handleFactory.Create<DurableEntry>().ResumeAsync((entry, token) => ledger.Of(handleFactory.StreamId).OnNextAsync(DurableObserver.Number(entry), token));
}
