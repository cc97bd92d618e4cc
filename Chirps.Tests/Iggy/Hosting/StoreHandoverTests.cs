using System.Collections.Concurrent;
using System.Text;
using Chirps.Channels.Backend;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>What readers get after one host has handed its messages over to another.</summary>
[Trait("Group", "waits")]
public sealed class StoreHandoverTests : IAsyncLifetime
{
    private const string Billing = "chirps.group/billing";
    private const string Audit = "chirps.group/audit";

    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.StoreTakenOver, LogEvent.StoreReplaced, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    [Expects(LogEvent.HandoverRepeats, LogEvent.HandoverArchived)]
    public async Task A_host_that_returns_after_a_take_over_adds_only_its_unread_messages_and_archives_the_others()
    {
        var options = MeshFixture.Reserved(Options("a"));
        var lost = await _mesh.StartAsync(options);
        var other = await _mesh.StartAsync(Options("b", lost));
        await _mesh.AllUseAsync("a", lost, other);
        await _mesh.Channels(lost).RetainAsync("orders", TimeSpan.FromDays(3));
        await PublishAsync(lost, "orders", 0, 5);
        await ProgressAsync(lost, "orders", (Billing, 3), (Audit, 4));
        await lost.DisposeAsync();
        await MeshFixture.Eventually("the host is gone", () => AnnouncedServer.In(other).Count == 0);
        await _mesh.Host(other).TakeOverAsync(CancellationToken.None);
        await _mesh.AllUseAsync("b", other);
        await PublishAsync(other, "orders", 10, 2);
        await ProgressAsync(other, "orders", (Billing, 2));
        await other.DisposeAsync();

        var returned = await _mesh.StartAsync(options);
        other = await _mesh.StartAsync(Options("b", returned));

        await _mesh.AllUseAsync("b", returned, other);
        Assert.Equal("10 11 3 4", await ReadAsync(other, "orders"));
        Assert.Equal((2ul, null), (await ProgressOfAsync(other, "orders", Billing), await ProgressOfAsync(other, "orders", Audit)));
        Assert.Equal("0 1 2", await ReadAsync(other, "chirps.archive.a.orders"));
        Assert.Equal(TimeSpan.FromDays(3), (await Store(other).DescribeAsync("chirps.archive.a.orders", ExactEnds.None, default))!.Summary.Retention);
        Assert.Single(_mesh.Warnings.Texts, static text => text.EndsWith($"slowest reader: 1 for {Audit}", StringComparison.Ordinal));
        Assert.Single(_mesh.Warnings.Texts, static text => text.Contains("to the channel chirps.archive.a.orders", StringComparison.Ordinal));
        await _mesh.Channels(other).DeleteAsync("chirps.archive.a.orders");
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task A_channel_that_the_winner_does_not_have_moves_with_its_history_and_progress()
    {
        var (winner, late) = await StartApartAsync();
        await PublishAsync(late, "refunds", 0, 5);
        await ProgressAsync(late, "refunds", (Billing, 3), (Audit, 5));

        await JoinAsync(late, winner);

        Assert.Equal("0 1 2 3 4", await ReadAsync(winner, "refunds"));
        Assert.Equal((3ul, 5ul), (await ProgressOfAsync(winner, "refunds", Billing), await ProgressOfAsync(winner, "refunds", Audit)));
        Assert.DoesNotContain(await _mesh.Channels(winner).ListAsync(), static channel => DurableChannels.IsArchive(channel.Name));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen, LogEvent.HandoverArchived)]
    public async Task The_archive_of_an_earlier_store_of_the_node_stays_as_it_is()
    {
        var (winner, late) = await StartApartAsync();
        await PublishAsync(winner, "orders", 10, 1);
        await Store(winner).EnsureAsync("chirps.archive.a.orders", new ChannelLayout(1, TimeSpan.Zero), default);
        await Store(winner).AppendAsync("chirps.archive.a.orders", 0, new[] { Embedded.ServerKit.Message(7) }, default, default);
        await PublishAsync(late, "orders", 0, 2);
        await ProgressAsync(late, "orders", (Billing, 2));

        await JoinAsync(late, winner);

        Assert.Equal(("10", "0 1"), (await ReadAsync(winner, "orders"), await ReadAsync(winner, "chirps.archive.a~2.orders")));
        Assert.Equal(1ul, (await Store(winner).DescribeAsync("chirps.archive.a.orders", ExactEnds.None, default))!.Summary.Messages);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.StoreTakenOver, LogEvent.StoreReplaced, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    [Expects(LogEvent.HandoverArchived, LogEvent.HandoverUnread)]
    public async Task A_group_that_began_after_a_take_over_is_named_and_the_status_no_longer_misses_messages()
    {
        var options = MeshFixture.Reserved(Options("a"));
        var lost = await _mesh.StartAsync(options);
        var other = await _mesh.StartAsync(Options("b", lost));
        await MeshFixture.Eventually("the store has a name", () => _mesh.Backend(other).StoreWatch?.Name is not null);
        await PublishAsync(lost, "orders", 0, 2);
        await ProgressAsync(lost, "orders", (Billing, 2));
        await lost.DisposeAsync();
        await MeshFixture.Eventually("the host is gone", () => AnnouncedServer.In(other).Count == 0);
        await _mesh.Host(other).TakeOverAsync(CancellationToken.None);
        await MeshFixture.Eventually("messages are missed", () => _mesh.Channels(other).Status.Problem?.Contains("are missing", StringComparison.Ordinal) == true);
        await PublishAsync(other, "orders", 10, 1);
        await Store(other).RegisterAsync("orders", new ReaderRecord(ReaderKind.Group, "billing"), default);
        await Store(other).RegisterAsync("orders", new ReaderRecord(ReaderKind.Group, "audit"), default);

        await JoinAsync(await _mesh.StartAsync(options), other);

        Assert.Single(_mesh.Warnings.Texts, static text => text.EndsWith("have not had the messages in chirps.archive.a.orders: audit", StringComparison.Ordinal));
        await MeshFixture.Eventually("no message is missed", () => _mesh.Channels(other).Status.Problem is null);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen, LogEvent.HandoverRepeats)]
    public async Task Dead_letters_that_a_reader_has_only_read_can_still_be_resent()
    {
        var (winner, late) = await StartApartAsync();
        await PublishAsync(winner, "orders.dead", 10, 1);
        await PublishAsync(late, "orders.dead", 0, 2);
        await Store(late).RegisterAsync("orders.dead", new ReaderRecord(ReaderKind.Group, "audit"), default);
        await ProgressAsync(late, "orders.dead", (Audit, 2));

        await JoinAsync(late, winner);

        Assert.Equal(3, await _mesh.Channels(winner).ResendAsync("orders.dead"));
    }

    /// <summary>Each letter is a command: <c>p</c> pauses and <c>r</c> resumes on the store that remains, and a capital does that on the former one.</summary>
    [Theory]
    [InlineData("PRp", true)]
    [InlineData("pPR", true)]
    [InlineData("P", true)]
    [InlineData("prP", true)]
    [InlineData("PRPpr", false)]
    [InlineData("PR", false)]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task A_pause_of_either_store_stays_unless_the_remaining_one_was_resumed_later(string commands, bool isPaused)
    {
        var (winner, late) = await StartApartAsync();
        foreach (var command in commands)
        {
            await SteerAsync(char.IsUpper(command) ? late : winner, record => record with { Paused = command is 'p' or 'P' });
        }

        await JoinAsync(late, winner);

        Assert.Equal(isPaused, (await SteerAsync(winner, static record => record)).Paused);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task A_group_keeps_its_position_in_the_remaining_store()
    {
        var (winner, late) = await StartApartAsync();
        await PublishAsync(winner, "orders", 10, 1);
        var position = await GroupPosition.ResolveAsync(Store(winner), "orders", time: null, default);
        await SteerAsync(winner, record => record with { Position = position });
        await SteerAsync(late, static record => record with { Paused = true });
        await SteerAsync(late, static record => record with { Paused = false });

        await JoinAsync(late, winner);

        Assert.Equal(position.Id, (await SteerAsync(winner, static record => record)).Position?.Id);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task A_resume_counts_although_only_the_former_store_had_the_pause()
    {
        var (winner, late) = await StartApartAsync();
        await SteerAsync(late, static record => record with { Paused = true });
        await PublishAsync(winner, "orders", 10, 1);
        await Store(winner).RegisterAsync("orders", new ReaderRecord(ReaderKind.Group, "billing"), default);
        await _mesh.Channels(winner).ResumeGroupAsync("orders", "billing");

        await JoinAsync(late, winner);

        Assert.False((await SteerAsync(winner, static record => record)).Paused);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task The_backlog_of_a_paused_group_waits_although_the_group_runs_on_the_remaining_store()
    {
        await using var hosts = new MeshHosts();
        var winner = (await hosts.StartHostAsync("b", configure: static options => options.Backends.Iggy.Partitions = 1)).Services;
        var (mesh, channels) = (winner.GetRequiredService<IMesh>(), winner.GetRequiredService<IDurableChannels>());
        var handled = new ConcurrentQueue<int>();
        using var billing = mesh.Consume<int>("orders", "billing", (order, _, _) =>
        {
            handled.Enqueue(order);
            return default;
        });
        await mesh.PublishAsync("orders", 10);
        await MeshFixture.Eventually("the group runs", () => !handled.IsEmpty);
        var late = (await hosts.StartHostAsync("a", configure: static options => options.Mesh.Seeds.Nodes = [])).Services;
        await MeshFixture.Eventually("its store runs", async () => (await late.GetRequiredService<IMesh>().PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
        await late.GetRequiredService<IMesh>().PublishAsync("orders", 0);
        var former = late.GetRequiredService<IggyBackendFactory>();
        await former.Reading.Steering.ChangeAsync(former.Backend!.Link.Store!, "orders", "billing", static record => record with { Paused = true }, default);

        await late.GetRequiredService<IMesh>().JoinAsync([mesh.Self.Address]);

        await MeshFixture.Eventually("the backlog has arrived", async () => await channels.FindAsync("orders") is { Messages: 2 });
        await MeshFixture.Eventually("no member has a partition", async () => (await channels.LagAsync("orders")).Single().Partitions[0].Owner is null);
        Assert.Equal([10], handled);
    }

    private Task<SteeringRecord> SteerAsync(MeshNode node, Func<SteeringRecord, SteeringRecord> change)
        => _mesh.Backend(node).Reading.Steering.ChangeAsync(Store(node), "orders", "billing", change, CancellationToken.None);

    private MeshOptions Options(string name, params MeshNode[] seeds)
    {
        var options = _mesh.Options(name, seeds);
        options.Backends.Iggy.Partitions = 1;
        return options;
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task Waiting_messages_keep_waiting_and_canceled_ones_are_not_handed_over()
    {
        var (winner, late) = await StartApartAsync();
        var dueAt = DateTimeOffset.UtcNow.AddDays(3);
        var ids = new List<Guid>();
        foreach (var (node, text) in new[] { (winner, "1"), (late, "2"), (late, "canceled") })
        {
            var channels = (MeshChannels)_mesh.Channels(node);
            var record = channels.PrepareDelayed("orders", Encoding.UTF8.GetBytes(text), dueAt, new PublishSettings("k"));
            await channels.StoreConfirmedAsync(record, MeshFixture.WaitTimeout, default);
            ids.Add(record.Id);
        }

        await ((MeshChannels)_mesh.Channels(late)).CancelWaitingAsync(ids[2], default);
        var progress = new RecurringProgress("0 0 3 * * * UTC", dueAt, dueAt.AddDays(1), dueAt);
        await new RecurringLog(Store(late), "chirps.recurring/a").WriteAsync(progress with { DoneUntil = dueAt.AddDays(-1) }, default);
        await new RecurringLog(Store(late), "chirps.recurring/b").WriteAsync(progress, default);
        await new RecurringLog(Store(winner), "chirps.recurring/a").WriteAsync(progress, default);

        await JoinAsync(late, winner);

        var merged = (MeshChannels)_mesh.Channels(winner);
        Assert.Equal(3ul, (await Store(winner).DescribeAsync(TimedChannels.Of(ids[0]), 0, default))!.Messages);
        Assert.Equal([progress, progress], (await merged.ListRecurringAsync(default)).Values);
        Assert.Equal(2, await merged.ForwardDelayedAsync(within: null, default));
        Assert.Equal("1 2", await ReadAsync(winner, "orders"));
    }

    private async Task<(MeshNode Winner, MeshNode Late)> StartApartAsync()
    {
        var winner = await _mesh.StartAsync(Options("b"));
        await _mesh.ReachesServer(winner);
        var late = await _mesh.StartAsync(Options("a"));
        await _mesh.ReachesServer(late);
        return (winner, late);
    }

    private async Task JoinAsync(MeshNode late, MeshNode winner)
    {
        await late.JoinAsync([winner.Membership.Self.Address.ToString()]);
        await _mesh.AllUseAsync("b", late, winner);
    }

    private IChannelStore Store(MeshNode node) => _mesh.Link(node).Store!;

    private async Task PublishAsync(MeshNode node, string channel, int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            var settings = new PublishSettings { Deadline = MeshFixture.WaitTimeout };
            Assert.Equal(Outcome.Persisted, (await _mesh.Channels(node).PublishAsync(channel, Encoding.UTF8.GetBytes($"{number}"), settings)).Outcome);
        }
    }

    private async Task ProgressAsync(MeshNode node, string channel, params (string Reader, ulong Done)[] readers)
    {
        foreach (var (reader, done) in readers)
        {
            await Store(node).StoreProgressAsync(channel, 0, reader, done, CancellationToken.None);
        }
    }

    private Task<ulong?> ProgressOfAsync(MeshNode node, string channel, string reader) => Store(node).LoadProgressAsync(channel, 0, reader, CancellationToken.None);

    private async Task<string> ReadAsync(MeshNode node, string channel)
    {
        var items = await _mesh.Channels(node).ReplayAsync(channel, new ReplaySettings(), CancellationToken.None);
        return string.Join(' ', await items.Select(static item => Encoding.UTF8.GetString(item.Payload)).ToListAsync());
    }
}
