using System.Buffers.Binary;
using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

/// <summary>Publish and subscribe through <see cref="IMesh"/>.</summary>
public sealed class EmitTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(MessageProfile.Control)]
    [InlineData(MessageProfile.Ephemeral)]
    public async Task A_message_goes_to_the_members_that_have_subscribed_including_the_sender(MessageProfile profile)
    {
        var meshes = await StartAsync(3);
        var own = await Inbox.OpenAsync(meshes[0], "orders");
        var remote = await Inbox.OpenAsync(meshes[1], "orders");
        await Inbox.OpenAsync(meshes[2], "other");

        var receipt = await meshes[0].EmitAsync("pen", profile, "orders");

        Assert.Equal((2, true), (receipt.Accepted, receipt.IsAccepted));
        Assert.Equal((false, true), (EmitsTo(meshes[0], meshes[2], "orders"), EmitsTo(meshes[0], meshes[2], "other")));
        foreach (var inbox in new[] { own, remote })
        {
            var message = Assert.Single(await inbox.WaitAsync(1));
            Assert.Equal((meshes[0].Self.Id, "pen", profile, receipt.MessageId, true), (message.From, message.Value, message.Profile, message.MessageId, message.IsBroadcast));
        }
    }

    [Theory]
    [InlineData(MessageProfile.Control)]
    [InlineData(MessageProfile.Ephemeral)]
    public async Task Each_subscriber_gets_the_headers(MessageProfile profile)
    {
        var meshes = await StartAsync(2);
        Inbox[] inboxes = [await Inbox.OpenAsync(meshes[0], "orders"), await Inbox.OpenAsync(meshes[1], "orders")];

        (await meshes[0].EmitAsync("pen", profile, "orders", new SendOptions { Headers = new() { ["tenant"] = "42" } })).EnsureAccepted();

        foreach (var inbox in inboxes)
        {
            Assert.Equal("42", Assert.Single(await inbox.WaitAsync(1)).Headers["tenant"]);
        }
    }

    [Fact]
    public async Task The_first_message_after_each_announcement_arrives()
    {
        var meshes = await StartAsync(2);

        for (var round = 0; round < 200; round++)
        {
            var inbox = await Inbox.OpenAsync(meshes[1], $"topic-{round % 3}");
            Assert.Equal(1, (await meshes[0].EmitAsync("x", MessageProfile.Control, $"topic-{round % 3}")).Accepted);
            await inbox.Subscription.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_topic_is_sent_until_its_last_subscription_has_ended()
    {
        var meshes = await StartAsync(2);
        var first = await Inbox.OpenAsync(meshes[1], "orders");
        var second = await Inbox.OpenAsync(meshes[1], "orders");

        first.Subscription.Dispose();
        first.Subscription.Dispose();
        await Inbox.OpenAsync(meshes[1], "fence");
        Assert.True(EmitsTo(meshes[0], meshes[1], "orders"));

        second.Subscription.Dispose();
        await MeshFixture.Eventually("the topic is withdrawn", () => !EmitsTo(meshes[0], meshes[1], "orders"));
        var receipt = await meshes[0].EmitAsync("x", MessageProfile.Control, "orders");
        Assert.Equal((0, true), (receipt.Accepted, receipt.IsAccepted));
    }

    [Fact]
    public async Task Each_matching_subscription_gets_a_message_once_and_Subscribe_has_no_wildcards()
    {
        var meshes = await StartAsync(2);
        var region = await Inbox.OpenAsync(meshes[1], "orders.*.eu", isPattern: true);
        var tail = await Inbox.OpenAsync(meshes[1], "orders.>", isPattern: true);
        var one = await Inbox.OpenAsync(meshes[1], "*", isPattern: true);
        var two = await Inbox.OpenAsync(meshes[1], "*.*.eu", isPattern: true);
        await Inbox.OpenAsync(meshes[1], "*.7.eu", isPattern: true);
        var literal = await Inbox.OpenAsync(meshes[1], "orders.*.eu");

        var accepted = new List<int>();
        foreach (var topic in (string[])["orders", "orders.7", "orders.7.eu", "orders.*.eu", "invoices.7"])
        {
            accepted.Add((await meshes[0].EmitAsync("x", MessageProfile.Control, topic)).Accepted);
        }

        Assert.Equal([1, 1, 1, 1, 0], accepted);
        Assert.False(EmitsTo(meshes[0], meshes[1], "invoices.7"));
        Assert.Equal(["orders.7.eu", "orders.*.eu"], await region.CloseAsync());
        Assert.Equal(["orders.7", "orders.7.eu", "orders.*.eu"], await tail.CloseAsync());
        Assert.Equal(["orders"], await one.CloseAsync());
        Assert.Equal(["orders.7.eu", "orders.*.eu"], await two.CloseAsync());
        Assert.Equal(["orders.*.eu"], await literal.CloseAsync());
    }

    [Fact]
    public async Task A_subscription_to_all_topics_gets_every_emitted_message()
    {
        var meshes = await StartAsync(2);
        var all = await Inbox.OpenAsync(meshes[1], "*");

        await meshes[0].EmitAsync("x", MessageProfile.Control, "any.topic");

        Assert.Equal(["any.topic"], await all.CloseAsync());
    }

    [Fact]
    public async Task A_pattern_also_gets_direct_messages_and_broadcasts_but_no_durable_or_internal_ones()
    {
        var meshes = await StartAsync(2);
        var pattern = await Inbox.OpenAsync(meshes[1], ">", isPattern: true);
        var stored = await Inbox.OpenAsync(meshes[1], "stored");

        await meshes[0].SendToAsync(meshes[1].Self.Id, "x", MessageProfile.Durable, "stored");
        await stored.WaitAsync(1);
        await meshes[0].SendToAsync(meshes[1].Self.Id, "x", MessageProfile.Control, "direct");
        await meshes[0].BroadcastAsync("x", MessageProfile.Control, "all");

        Assert.Equal(["direct", "all"], await pattern.CloseAsync());
    }

    [Fact]
    public async Task A_frozen_member_without_a_subscription_has_no_effect()
    {
        var meshes = await StartAsync(3);
        await Inbox.OpenAsync(meshes[1], "orders");
        await Inbox.OpenAsync(meshes[2], "other");
        using var frozen = await FreezeAsync(meshes[2], meshes[0]);

        var receipt = await meshes[0].EmitAsync("x", MessageProfile.Control, "orders");

        Assert.Equal((1, true), (receipt.Accepted, receipt.IsAccepted));
    }

    [Fact]
    public async Task A_frozen_subscriber_delays_no_other_and_the_receipts_name_it_when_its_queue_is_full()
    {
        var meshes = await StartAsync(3, static limits => (limits.ControlWindow, limits.ControlWaiting) = (8, 0));
        var healthy = await Inbox.OpenAsync(meshes[1], "orders");
        await Inbox.OpenAsync(meshes[2], "orders");
        using var frozen = await FreezeAsync(meshes[2], meshes[0]);

        var waiting = Enumerable.Range(0, 8).Select(_ => meshes[0].EmitAsync("x", MessageProfile.Control, "orders").AsTask()).ToArray();
        await healthy.WaitAsync(8);
        await MeshFixture.Eventually("the healthy one has acknowledged", () => Node(meshes[0]).Link(Id(meshes[1]))!.Lanes.All(static lane => lane.Unsettled == 0));
        var overflow = await meshes[0].EmitAsync("x", MessageProfile.Control, "orders");

        var failed = Assert.Single(overflow.Failed);
        Assert.Equal((1, meshes[2].Self.Id, SendFailure.QueueFull), (overflow.Accepted, failed.Member, failed.Receipt.Reason));
        Assert.Equal(meshes[2].Self.Id, Assert.Throws<MeshSendException>(overflow.EnsureAccepted).Member);
        Assert.DoesNotContain(waiting, static one => one.IsCompleted);
        frozen.Dispose();
        Assert.All(await Task.WhenAll(waiting), static one => Assert.Equal((2, true), (one.Accepted, one.IsAccepted)));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_wait_for_a_frozen_member_ends_and_the_announcement_arrives_later()
    {
        var meshes = await StartAsync(2);
        using var frozen = await FreezeAsync(meshes[0], meshes[1]);
        using var subscription = meshes[1].Subscribe<string>("orders", static (_, _, _) => default);

        Assert.False(await subscription.Announced.WaitAsync(MeshFixture.WaitTimeout));

        frozen.Dispose();
        await MeshFixture.Eventually("the subscription is announced", () => subscription.Announced);
        Assert.Equal(1, (await meshes[0].EmitAsync("x", MessageProfile.Control, "orders")).Accepted);
    }

    [Fact]
    public async Task A_member_that_joins_and_a_new_connection_get_all_subscriptions()
    {
        var first = (await StartAsync(1))[0];
        var inbox = await Inbox.OpenAsync(first, "orders");
        var second = (await StartAsync(1, first: 1))[0];
        await MeshFixture.Eventually("the snapshot has arrived", () => second.Members.Count == 2 && !EmitsTo(second, first, "other"));

        Node(second).Connections.Link(Id(first)).Abandon();
        var receipt = await second.EmitAsync("x", MessageProfile.Control, "orders");

        Assert.Equal(1, receipt.Accepted);
        Assert.Single(await inbox.WaitAsync(1));
        await MeshFixture.Eventually("the next snapshot has arrived", () => !EmitsTo(second, first, "other"));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_subscription_is_not_announced_while_a_sender_considers_its_node_dead()
    {
        var meshes = await _hosts.StartAsync("sender", "subscriber");
        using var hold = await PauseUntilDeadAsync(meshes[1], meshes[0]);
        using var subscription = meshes[1].Subscribe<string>("orders", static (_, _, _) => default);

        Assert.False(await subscription.Announced);

        hold.Release();
        await MeshFixture.Eventually("the subscription is announced", () => subscription.Announced);
        Assert.Equal(1, (await meshes[0].EmitAsync("x", MessageProfile.Control, "orders")).Accepted);
    }

    [Fact]
    [Expects(LogEvent.OnMissedFailed)]
    [Trait("Group", "waits")]
    public async Task A_subscriber_that_was_declared_dead_is_told_who_emitted_meanwhile_also_if_another_callback_throws()
    {
        var meshes = await _hosts.StartAsync("sender", "subscriber");
        var missedFrom = new TaskCompletionSource<NodeId>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var broken = meshes[1].Subscribe<string>("other", static (_, _, _) => default, new() { OnMissed = static _ => throw new InvalidOperationException() });
        using var orders = meshes[1].Subscribe<string>("orders", static (_, _, _) => default, new() { OnMissed = sender => missedFrom.TrySetResult(sender) });
        await MeshFixture.Eventually("the subscription is announced", () => orders.Announced);
        using var hold = await PauseUntilDeadAsync(meshes[1], meshes[0]);

        var receipt = await meshes[0].EmitAsync("x", MessageProfile.Control, "orders");
        hold.Release();

        Assert.Equal((0, true), (receipt.Accepted, receipt.IsAccepted));
        Assert.Equal(meshes[0].Self.Id, await missedFrom.Task.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_subscriber_is_told_of_a_message_that_was_lost_before_it_was_declared_dead()
    {
        var meshes = await _hosts.StartAsync("sender", "subscriber");
        var missedFrom = new TaskCompletionSource<NodeId>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var orders = meshes[1].Subscribe<string>("orders", static (_, _, _) => default, new() { OnMissed = sender => missedFrom.TrySetResult(sender) });
        await MeshFixture.Eventually("the subscription is announced", () => orders.Announced);
        using var frozen = await FreezeAsync(meshes[1], meshes[0]);

        var receipt = await meshes[0].EmitAsync("x", MessageProfile.Control, "orders", new SendOptions { Deadline = MeshFixture.WaitTimeout });
        frozen.Dispose();

        Assert.Equal(0, receipt.Accepted);
        Assert.Equal(meshes[0].Self.Id, await missedFrom.Task.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    public async Task A_subscriber_whose_queue_was_full_is_told_of_the_gap_also_by_its_own_node(int subscriber)
    {
        var meshes = await StartAsync(2);
        var missedFrom = new TaskCompletionSource<NodeId>(TaskCreationOptions.RunContinuationsAsynchronously);
        var options = new SubscribeOptions { Capacity = 1, OnMissed = sender => missedFrom.TrySetResult(sender) };
        using var orders = meshes[subscriber].Subscribe<string>("orders", async (_, _, stop) => await missedFrom.Task.WaitAsync(stop), options);
        await MeshFixture.Eventually("the subscription is announced", () => orders.Announced);

        await MeshFixture.Eventually("a message is refused", async () => !(await meshes[0].EmitAsync("x", MessageProfile.Control, "orders")).IsAccepted);

        Assert.Equal(meshes[0].Self.Id, await missedFrom.Task.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_subscription_that_began_while_a_sender_was_considered_dead_is_told_of_a_gap_when_it_returns()
    {
        var meshes = await _hosts.StartAsync("subscriber", "sender");
        var told = System.Threading.Channels.Channel.CreateUnbounded<string>();
        using var earlier = meshes[0].Subscribe<string>("prices", static (_, _, _) => default, new() { OnMissed = sender => told.Writer.TryWrite($"prices from {sender}") });
        await MeshFixture.Eventually("the subscription is announced", () => earlier.Announced);
        using var hold = await PauseUntilDeadAsync(meshes[1], meshes[0]);

        using var later = meshes[0].Subscribe<string>("orders", static (_, _, _) => default, new() { OnMissed = sender => told.Writer.TryWrite($"orders from {sender}") });
        hold.Release();

        Assert.Equal("orders from sender", await told.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_member_that_is_considered_dead_gets_the_answer_to_its_request()
    {
        var meshes = await _hosts.StartAsync("responder", "paused");
        using var responder = meshes[0].Respond<string, string>("echo", static (request, _, _) => ValueTask.FromResult(request));
        await meshes[1].RequestAsync<string, string>(meshes[0].Self.Id, "first", "echo");
        using var hold = await PauseUntilDeadAsync(meshes[1], meshes[0]);

        Assert.Equal("second", await meshes[1].RequestAsync<string, string>(meshes[0].Self.Id, "second", "echo"));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_sender_that_joined_while_a_subscriber_was_dead_reports_the_gap_too()
    {
        var meshes = await _hosts.StartAsync("seed", "subscriber");
        var missedFrom = new TaskCompletionSource<NodeId>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var orders = meshes[1].Subscribe<string>("orders", static (_, _, _) => default, new() { OnMissed = sender => missedFrom.TrySetResult(sender) });
        await MeshFixture.Eventually("the subscription is announced", () => orders.Announced);
        using var hold = await PauseUntilDeadAsync(meshes[1], meshes[0]);
        var sender = (await _hosts.StartHostAsync("sender")).Services.GetRequiredService<IMesh>();
        await sender.Joined;

        (await sender.EmitAsync("x", MessageProfile.Control, "orders")).EnsureAccepted();
        hold.Release();

        Assert.Equal(sender.Self.Id, await missedFrom.Task.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(3_600_000, 0)]
    public async Task Messages_from_before_a_node_joined_are_no_gap(uint ageMilliseconds, int gaps)
    {
        var meshes = await StartAsync(2);
        await Inbox.OpenAsync(meshes[1], "orders");
        var report = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(report, ageMilliseconds);

        await Node(meshes[0]).SendAsync(Id(meshes[1]), report, Profile.Control, Topics.Missed);

        Assert.Contains($"chirps_emit_gaps_total {gaps}\n", Node(meshes[1]).Metrics.ToPrometheusText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Mistakes_are_reported_even_without_a_subscriber()
    {
        var mesh = (await StartAsync(1, static limits => limits.ControlBytes = 4))[0];

        await Assert.ThrowsAsync<ArgumentException>(() => mesh.EmitAsync("x", MessageProfile.Durable, "t").AsTask());
        await Assert.ThrowsAsync<ArgumentException>(() => mesh.EmitAsync("x", MessageProfile.Control, "").AsTask());
        await Assert.ThrowsAsync<ArgumentException>(() => mesh.EmitAsync("x", MessageProfile.Control, Topics.Ping).AsTask());
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => mesh.EmitAsync("x", MessageProfile.Control, "t", null, new CancellationToken(canceled: true)).AsTask());
        Assert.Throws<ArgumentException>(() => mesh.SubscribeMatching<string>("orders.>.eu", static (_, _, _) => default));
        var tooLarge = Assert.Single((await mesh.EmitAsync("12345", MessageProfile.Control, "t")).Failed);
        Assert.Equal((mesh.Self.Id, SendFailure.TooLarge), (tooLarge.Member, tooLarge.Receipt.Reason));
    }

    [Fact]
    public async Task A_canceled_call_ends_while_a_subscriber_is_frozen()
    {
        var meshes = await StartAsync(2);
        await Inbox.OpenAsync(meshes[1], "orders");
        using var frozen = await FreezeAsync(meshes[1], meshes[0]);
        using var cancel = new CancellationTokenSource();
        var emit = meshes[0].EmitAsync("x", MessageProfile.Control, "orders", cancellationToken: cancel.Token).AsTask();
        var broadcast = meshes[0].BroadcastAsync("x", MessageProfile.Control, "orders", cancellationToken: cancel.Token).AsTask();

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(emit, broadcast));
        Assert.True(emit.IsCanceled && broadcast.IsCanceled);
    }

    private static MeshNode Node(IMesh mesh) => ((Mesh)mesh).Node;

    private static MemberId Id(IMesh mesh) => mesh.Self.Id.ToMemberId();

    private static bool EmitsTo(IMesh sender, IMesh member, string topic) => Node(sender).EmitsTo(Id(member), topic);

    /// <summary>Blocks the transport's thread of a node, which then receives and acknowledges nothing.</summary>
    private static async Task<IDisposable> FreezeAsync(IMesh mesh, IMesh from)
    {
        var freeze = new Freeze();
        _ = Node(mesh).Subscribers.Take(Topics.Ping, freeze.Block);
        _ = Node(from).SendAsync(Id(mesh), default, Profile.Control, Topics.Ping, new SendSettings(Lane: 1)).AsTask();
        await freeze.Begun.Task.WaitAsync(MeshFixture.WaitTimeout);
        return freeze;
    }

    private static Task<ThreadHold> PauseUntilDeadAsync(IMesh mesh, IMesh observer) => MembershipPause.UntilDeadAsync(Node(mesh), Node(observer));

    private async Task<IMesh[]> StartAsync(int count, Action<LimitOptions>? limits = null, int first = 0)
    {
        var meshes = new IMesh[count];
        for (var index = 0; index < count; index++)
        {
            var host = await _hosts.StartHostAsync($"n{first + index}", configure: options =>
            {
                // Frozen nodes stay members, and one lane keeps the order of all topics.
                options.Swim.SuspicionMin = TimeSpan.FromMinutes(5);
                options.Backends.Quic.DataLanes = 1;
                limits?.Invoke(options.Limits);
            });
            meshes[index] = host.Services.GetRequiredService<IMesh>();
        }

        await MeshFixture.Eventually("all know all", () => meshes.All(mesh => mesh.Members.Count == first + count));
        return meshes;
    }

    private sealed class Freeze : IDisposable
    {
        private readonly TaskCompletionSource _ended = new();

        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Chirps.Engine.Messaging.RefusalReason? Block(InboundMessage message)
        {
            message.Dispose();
            Begun.TrySetResult();
            _ended.Task.Wait();
            return null;
        }

        public void Dispose() => _ended.TrySetResult();
    }

    private sealed record Inbox(IMeshSubscription Subscription, ConcurrentQueue<MeshMessage<string>> Messages)
    {
        public static async Task<Inbox> OpenAsync(IMesh mesh, string topic, bool isPattern = false)
        {
            var messages = new ConcurrentQueue<MeshMessage<string>>();
            ValueTask Handle(string value, MeshMessage<string> message, CancellationToken cancellationToken)
            {
                messages.Enqueue(message);
                return default;
            }

            var subscription = isPattern ? mesh.SubscribeMatching<string>(topic, Handle) : mesh.Subscribe<string>(topic, Handle);
            await MeshFixture.Eventually("the subscription is announced", () => subscription.Announced);
            return new Inbox(subscription, messages);
        }

        public async Task<MeshMessage<string>[]> WaitAsync(int count)
        {
            await MeshFixture.Eventually($"{count} messages arrive", () => Messages.Count >= count);
            return [.. Messages];
        }

        /// <summary>Returns the topics of all messages that the subscription has accepted.</summary>
        public async Task<IEnumerable<string>> CloseAsync()
        {
            await Subscription.DisposeAsync();
            return Messages.Select(static one => one.Topic);
        }
    }
}
