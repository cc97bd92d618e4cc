using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.StreamProvider;

/// <summary>The four readers of stored messages retry and give up alike. Each message gets three attempts.</summary>
[Trait("Group", "waits")]
public sealed class VerdictSuite(SuiteCluster shared) : IClassFixture<SuiteCluster>
{
    private const string Group = "group";
    private const string Subscriber = "subscriber";

    private static readonly RetryOptions _retry = new() { AttemptsMax = 3 };

    private readonly string _name = Guid.NewGuid().ToString("N");

    public static TheoryData<string> Readers => [Group, Subscriber, ChirpsStreams.DurableProvider, StreamCluster.Events];

    [Theory]
    [MemberData(nameof(Readers))]
    public async Task A_message_is_retried_before_later_ones_and_becomes_a_dead_letter_after_its_last_attempt(string kind)
    {
        var (inbox, attempts) = (await ReadAsync(shared, kind), new ConcurrentQueue<int>());
        inbox.Handler = number =>
        {
            attempts.Enqueue(number);
            return number == 2 || attempts.Count == 1 ? throw new IOException("database") : Task.CompletedTask;
        };

        await PublishAsync(shared, kind, 1, 2, 3);

        await inbox.AssertGetsAsync(1, 3);
        Assert.Equal([1, 1, 2, 2, 2, 3], attempts);
        Assert.Equal(1ul, await DeadLettersAsync(shared, kind));
    }

    [Theory]
    [MemberData(nameof(Readers))]
    public async Task A_stop_makes_no_dead_letter_and_the_next_start_handles_the_message(string kind)
    {
        await using var cluster = await SuiteCluster.StartAsync(silos: 1, hasPubSubStore: true);
        var (inbox, attempts, silo) = (await ReadAsync(cluster, kind), 0, cluster.Orleans.Silos[0]);
        var lifeCycle = silo.ServiceProvider.GetRequiredService<HandlerLifeCycle>();
        inbox.Handler = async _ =>
        {
            await MeshFixture.Eventually("the silo stops", () => Interlocked.Increment(ref attempts) < 3 || lifeCycle.AreServicesEnding());
            throw new IOException("The database has been closed.");
        };
        await PublishAsync(cluster, kind, 1);
        await MeshFixture.Eventually("the last attempt runs", () => Volatile.Read(ref attempts) >= 3);

        silo.ServiceProvider.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await cluster.Orleans.StopSiloAsync(silo);
        inbox.Handler = static _ => Task.CompletedTask;
        await cluster.Orleans.StartAdditionalSiloAsync();
        await (kind is Group or Subscriber ? ReadAsync(cluster, kind) : Task.CompletedTask);

        await inbox.AssertGetsAsync(1);
        Assert.Equal(0ul, await DeadLettersAsync(cluster, kind));
    }

    /// <summary>Orleans calls <c>OnErrorAsync</c> before it lets the provider store the dead letter.</summary>
    [Fact]
    public async Task A_stop_between_the_last_attempt_and_its_dead_letter_loses_nothing()
    {
        await using var cluster = await SuiteCluster.StartAsync(silos: 1, hasPubSubStore: true);
        var (inbox, stopped) = (await ReadAsync(cluster, ChirpsStreams.DurableProvider), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<StreamStop>().Add(() => stopped.TrySetResult());
        inbox.ErrorHandled = stopped.Task;
        await Task.WhenAll(inbox.FailAt(1), PublishAsync(cluster, ChirpsStreams.DurableProvider, 1));
        await MeshFixture.Eventually("it is told", () => !inbox.Errors.IsEmpty);

        inbox.Handler = static _ => Task.CompletedTask;
        await cluster.Orleans.RestartSiloAsync(cluster.Orleans.Silos[0]);

        await inbox.AssertGetsAsync(1);
    }

    /// <summary>The providers deserialize within the subscriber, where any error is an ordinary failure.</summary>
    [Theory]
    [InlineData(Group)]
    [InlineData(Subscriber)]
    public async Task An_unknown_type_is_an_ordinary_failure_and_malformed_bytes_are_final(string kind)
    {
        var (mesh, decided) = (MeshOf(shared), new ConcurrentQueue<Exception>());
        var retry = _retry with { Decide = Record };
        await using var reader = kind == Group
            ? mesh.Consume<Payment>(_name, Group, static (_, _, _) => default, new ConsumeOptions { Retry = retry })
            : mesh.Subscribe<Payment>(_name, static (_, _, _) => default, new SubscribeOptions { Retry = retry });

        await SendAsync(mesh, kind, "{ malformed");
        await SendAsync(mesh, kind, """{"$type":"refund"}""");

        await MeshFixture.Eventually("both are dead letters", async () => await DeadLettersAsync(shared, kind) == 2);
        Assert.Equal([true, true, true], decided.Select(static failure => failure.Message.Contains("refund", StringComparison.Ordinal)));

        RetryDecision Record(Exception failure)
        {
            decided.Enqueue(failure);
            return RetryDecision.Default;
        }
    }

    private static IMesh MeshOf(SuiteCluster cluster) => cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IMesh>();

    private async Task<Inbox<int>> ReadAsync(SuiteCluster cluster, string kind)
    {
        if (kind is not (Group or Subscriber))
        {
            return (await cluster.SubscribeAsync(kind, SubscriberKind.Grain, _name)).Inbox;
        }

        // The silo ends them.
        var (mesh, inbox) = (MeshOf(cluster), cluster.Ledger.Of(_name));
        _ = kind == Group
            ? mesh.Consume<int>(_name, Group, HandleAsync, new ConsumeOptions { Retry = _retry })
            : mesh.Subscribe<int>(_name, HandleAsync, new SubscribeOptions { Retry = _retry });
        return inbox;

        ValueTask HandleAsync(int number, MeshMessage<int> message, CancellationToken stop) => new(inbox.OnNextAsync(number));
    }

    private async Task PublishAsync(SuiteCluster cluster, string kind, params byte[] numbers)
    {
        foreach (var number in numbers)
        {
            await (kind is Group or Subscriber ? SendAsync(MeshOf(cluster), kind, number) : NumberStreams.Of(kind).PublishAsync(cluster.Orleans.Silos[0].ServiceProvider, _name, number));
        }
    }

    private async Task SendAsync<T>(IMesh mesh, string kind, T message)
        => await (kind == Group ? mesh.PublishAsync(_name, message, new SendOptions(OrderingKey: "one")) : mesh.SendToAsync(mesh.Self.Id, message, MessageProfile.Durable, _name));

    private Task<ulong> DeadLettersAsync(SuiteCluster cluster, string kind) => cluster.DeadLettersAsync(kind, _name);

    [JsonDerivedType(typeof(Charge), "charge")]
    public abstract record Payment;

    public sealed record Charge : Payment;
}
