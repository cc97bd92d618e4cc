using Chirps.Channels.Publishing;
using Chirps.Grains.DurableStream;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Node;
using Chirps.Tests.StreamProvider;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;
using static Chirps.Tests.Cluster.StoredRewindTests;

namespace Chirps.Tests.Cluster;

/// <summary>Dead letters of a channel that has several kinds of readers.</summary>
[Trait("Group", "waits")]
public sealed class ResendTests : IAsyncLifetime
{
    private static readonly string[] _readers = ["consume", "share", "resume", "none", "beginning", "client", "client-2"];

    private readonly StreamCluster _cluster;
    private readonly List<IAsyncDisposable> _consumers = [];

    /// <summary>If it is set, the first delivery to a member of a group completes it, and waits until its partition is taken away.</summary>
    private TaskCompletionSource? _delivering;

    public ResendTests() => _cluster = new()
    {
        Silos = 1,
        HasEvents = false,
        Node = static options => options.Backends.Iggy.StreamRetry.AttemptsMax = 1,
        Configure = silo => StreamCluster.Without<DurableListener>(silo.AddOutgoingGrainCallFilter(HoldAsync)),
    };

    private IServiceProvider Silo => _cluster.Orleans.Silos[0].ServiceProvider;

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_consumers.Select(static consumer => consumer.DisposeAsync().AsTask()));
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData("consume")]
    [InlineData("share")]
    [InlineData("resume")]
    [InlineData("none")]
    [InlineData("beginning")]
    [InlineData("client")]
    [Expects(LogEvent.StreamDeadLetter, LogEvent.ConsumerGaveUp, "Orleans.Streams")]
    public async Task A_resent_message_reaches_only_the_reader_that_failed(string failing)
    {
        await Task.WhenAll(_readers.Select(ReadAsync));
        await FailAsync(failing, () => PublishAsync(_cluster, 1));

        await _cluster.Channels.ResendAsync("orders.dead");
        await PublishAsync(_cluster, 2);

        await MeshFixture.Eventually("all have the last message", () => _readers.All(reader => _cluster.Ledger.Of(reader).Items.Contains(2)));
        Assert.All(_readers, reader => Assert.Equal([1, 2], _cluster.Ledger.Of(reader).Items));
    }

    [Theory]
    [InlineData("share")]
    [InlineData("resume")]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task A_reader_has_no_lag_after_a_message_for_another_one(string reader)
    {
        await Task.WhenAll(ReadAsync("consume"), ReadAsync(reader));
        await FailAsync("consume", () => PublishAsync(_cluster, 1));

        await _cluster.Channels.ResendAsync("orders.dead");

        await MeshFixture.Eventually("it has passed both", async () => (await _cluster.Channels.LagAsync("orders")).Any(one => one.Consumer == reader && one.Lag == 0));
        Assert.Equal([1], _cluster.Ledger.Of(reader).Items);
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp, "Orleans.Streams")]
    public async Task A_member_that_loses_its_partition_does_not_skip_the_messages_before_one_for_another_reader()
    {
        await ReadAsync("consume");
        await FailAsync("consume", () => PublishAsync(_cluster, 0, 1));
        await _cluster.Channels.ResendAsync("orders.dead");
        await PublishAsync(_cluster, 2);
        _delivering = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await ReadAsync("share");
        await _delivering.Task.WaitAsync(MeshFixture.WaitTimeout);

        await _cluster.Channels.PauseGroupAsync("orders", "share");
        await _cluster.Channels.ResumeGroupAsync("orders", "share");

        await MeshFixture.Eventually("it has the last message", () => _cluster.Ledger.Of("share").Items.Contains(2));
        Assert.Equal([0, 1, 2], _cluster.Ledger.Of("share").Items);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task A_grain_that_has_subscribed_again_gets_its_message_and_other_grains_do_not()
    {
        await Task.WhenAll(ReadAsync("none"), ReadAsync("other"));
        await FailAsync("none", () => PublishAsync(_cluster, 1));
        await Archivist(_cluster, "none").Unsubscribe();
        await ReadAsync("none");

        await _cluster.Channels.ResendAsync("orders.dead");
        await PublishAsync(_cluster, 2);

        await _cluster.Ledger.Of("none").AssertGetsAsync(1, 2);
        await _cluster.Ledger.Of("other").AssertGetsAsync(1, 2);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task The_message_of_a_client_that_has_ended_goes_to_the_other_clients_and_to_no_grain()
    {
        await ReadAsync("none");
        var ended = await SubscribeClientAsync("client");
        await FailAsync("client", () => PublishAsync(_cluster, 1));
        await ended.UnsubscribeAsync();
        await SubscribeClientAsync("successor");

        await _cluster.Channels.ResendAsync("orders.dead");
        await PublishAsync(_cluster, 2);

        await _cluster.Ledger.Of("successor").AssertGetsAsync(1, 2);
        await _cluster.Ledger.Of("none").AssertGetsAsync(1, 2);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task A_resend_for_a_grain_is_refused_while_its_silos_are_stopped()
    {
        await using var silos = new StreamCluster { Silos = 1, Beside = _cluster, HasEvents = false, Node = _cluster.Node };
        await Stream("other").OnNextAsync(DurableCluster.Entry(0));
        await silos.InitializeAsync();
        await Archivist(silos, "none").Subscribe(null);
        await Task.WhenAll(silos.Ledger.Of("none").FailAt(1), PublishAsync(silos, 1));
        await MeshFixture.Eventually("it is a dead letter", async () => (await _cluster.Channels.FindAsync("orders.dead"))?.Messages == 1);
        await silos.StopAsync();
        await MeshFixture.Eventually("the silo has left", () => Silo.GetRequiredService<IMesh>().Members.Any(static member => member.State == MemberState.Left));

        var refusal = await Assert.ThrowsAsync<ChannelException>(() => _cluster.Channels.ResendAsync("orders.dead"));

        Assert.Contains("Start the silos", refusal.Message, StringComparison.Ordinal);
        silos.Ledger.Of("none").Handler = static _ => Task.CompletedTask;
        await silos.InitializeAsync();
        await Archivist(silos, "none").Subscribe(null);
        Assert.Equal(1, await silos.Channels.ResendAsync("orders.dead"));
        await silos.Ledger.Of("none").AssertGetsAsync(1);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans")]
    public async Task An_implicit_subscriber_passes_over_the_message_of_another_grain_right_after_a_restart()
    {
        await using var silos = new StreamCluster { Silos = 1, Beside = _cluster, HasEvents = false, Node = _cluster.Node };
        silos.Configure = static silo => silo.Services.AddSingleton<IGrainPropertiesProvider, ImplicitBinding<ChannelArchivist>>();
        await Stream("other").OnNextAsync(DurableCluster.Entry(0));
        await silos.InitializeAsync();
        await ReadAsync("none");
        await FailAsync("none", () => PublishAsync(silos, 1));
        await silos.Ledger.Of("orders").AssertGetsAsync(1);
        await silos.StopAsync();

        await _cluster.Channels.ResendAsync("orders.dead");
        await PublishAsync(_cluster, 2);
        await silos.InitializeAsync();

        await silos.Ledger.Of("orders").AssertGetsAsync(1, 2);
    }

    [Fact]
    public async Task A_reader_that_has_become_a_group_is_listed_once()
    {
        await Archivist(_cluster, "billing").Subscribe(DurableToken.Resume("billing"));
        await PublishAsync(_cluster, 1);
        await MeshFixture.Eventually("the reader has finished", async () => await _cluster.Channels.LagAsync("orders") is [{ Lag: 0 }]);
        await Archivist(_cluster, "billing").Unsubscribe();

        await Archivist(_cluster, "billing").Subscribe(DurableToken.Share("billing"));
        await PublishAsync(_cluster, 2);

        await MeshFixture.Eventually("only the group is listed", async () => await _cluster.Channels.LagAsync("orders") is [{ IsGroup: true, Lag: 0 }]);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task The_message_of_another_program_is_resent_too()
    {
        await ReadAsync("resume");
        await PublishAsync(_cluster, 0);
        await _cluster.Ledger.Of("resume").AssertGetsAsync(0);
        var writer = new ChannelWriter(Silo.GetRequiredService<IggyBackendFactory>().Reading.Source);
        await FailAsync("resume", () => writer.WriteAsync("orders", 0, new IggyMessage[] { new(new byte[] { 1 }) }).AsTask());

        Assert.Equal(1, await _cluster.Channels.ResendAsync("orders.dead"));

        await _cluster.Ledger.Of("resume").AssertGetsAsync(0, 1);
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task A_consumer_of_the_dead_letters_gets_a_resent_message_that_fails_again()
    {
        Consume("orders.dead", "alerts");
        await ReadAsync("consume");
        await Task.WhenAll(_cluster.Ledger.Of("consume").FailAt(1), PublishAsync(_cluster, 1));
        await _cluster.Ledger.Of("alerts").AssertGetsAsync(1);

        await _cluster.Channels.ResendAsync("orders.dead", limit: 1);

        await _cluster.Ledger.Of("alerts").AssertGetsAsync(1, 1);
    }

    private async Task HoldAsync(IOutgoingGrainCallContext context)
    {
        if (DurableCall.Of(context)?.Item.Share is { } share && _delivering?.TrySetResult() == true)
        {
            await share.Claim.Revoked;
        }

        await context.Invoke();
    }

    private IAsyncStream<DurableEntry> Stream(string channel) => _cluster.Stream<DurableEntry>(ChirpsStreams.Durable(channel), ChirpsStreams.DurableProvider);

    private Task<StreamSubscriptionHandle<DurableEntry>> SubscribeClientAsync(string name)
        => Stream("orders").SubscribeAsync((order, token) => _cluster.Ledger.Of(name).OnNextAsync(order.Payload.Span[0], token));

    private Task ReadAsync(string reader)
    {
        if (reader == "consume")
        {
            Consume("orders", reader);
            return Task.CompletedTask;
        }

        if (reader.StartsWith("client", StringComparison.Ordinal))
        {
            return SubscribeClientAsync(reader);
        }

        return Archivist(_cluster, reader).Subscribe(reader switch
        {
            "share" => DurableToken.Share(reader),
            "resume" => DurableToken.Resume(reader),
            "beginning" => DurableToken.Beginning,
            _ => null,
        });
    }

    private void Consume(string channel, string group) => _consumers.Add(Silo.GetRequiredService<IMesh>().Consume<byte[]>(
        channel, group, async (order, _, _) => await _cluster.Ledger.Of(group).OnNextAsync(order[0]), new ConsumeOptions { Retry = new RetryOptions { AttemptsMax = 1 } }));

    /// <summary>Makes message 1 a dead letter of a reader, and then repairs that reader.</summary>
    private async Task FailAsync(string reader, Func<Task> publish)
    {
        await Task.WhenAll(_cluster.Ledger.Of(reader).FailAt(1), publish());
        await MeshFixture.Eventually("it is a dead letter", async () => (await _cluster.Channels.FindAsync("orders.dead"))?.Messages == 1);
        _cluster.Ledger.Of(reader).Handler = static _ => Task.CompletedTask;
    }
}
