using System.Collections.Concurrent;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

[Trait("Group", "waits")]
[Trait(TestServer.Trait, "Iggy")]
public sealed class IggySteeringTests : SteeringTests
{
    [Fact]
    [Expects(LogEvent.GroupStartNotStored, LogEvent.ServerConnectFailed)]
    public async Task A_member_warns_if_it_stops_before_it_could_store_that_its_group_begins_at_the_end()
    {
        await using var hosts = new MeshHosts();
        var log = new WarningLog();
        var host = await hosts.StartHostAsync(
            "job",
            services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)),
            static options => options.Backends.Iggy.Url = $"iggy://user:secret@{MeshFixture.ReservedAddress()}");

        await host.Services.GetRequiredService<IMesh>().Consume<int>("jobs", "nightly", static (_, _, _) => default, new ConsumeOptions { Start = ConsumeStart.End }).DisposeAsync();

        Assert.Equal(1, log.Count(LogEvent.GroupStartNotStored));
    }
}

/// <summary>The start, pause and move of a group, and added partitions. The commands run on another node than the consumer.</summary>
public abstract class SteeringTests : IAsyncLifetime
{
    private static readonly ConsumeOptions _atEnd = new() { Start = ConsumeStart.End };

    private readonly ConcurrentQueue<int> _handled = new();
    private IHost _operator = null!;
    private IMesh _mesh = null!;

    protected MeshHosts Hosts { get; } = new() { Server = TestServer.Configured() };

    private IDurableChannels Channels => _operator.Services.GetRequiredService<IDurableChannels>();

    private ReadServices Reading => _operator.Services.GetRequiredService<IggyBackendFactory>().Reading;

    public virtual async Task InitializeAsync()
    {
        _operator = await Hosts.StartHostAsync("a", configure: static options => options.Backends.Iggy.ChannelPartitions = ["wide=7"]);
        _mesh = (await Hosts.StartAsync("b"))[1];
        await Channels.SetPartitionsAsync("jobs", 2);
        await MeshFixture.Eventually("the store is reached", async () => (await _mesh.PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
        await MeshFixture.Eventually("the versions are known", () => !Reading.Backend()!.HasOlderNodes);
    }

    public Task DisposeAsync() => Hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_group_that_begins_at_the_end_gets_what_follows_its_first_start_in_every_partition()
    {
        await PublishAsync(0, 10);

        await using (Consume(_atEnd))
        {
            await PublishAsync(10, 11);
            await ExpectAsync(10, 11);
        }

        await PublishAsync(11, 20);
        await RunAsync(11, 20, _atEnd);
    }

    [Fact]
    public async Task A_group_that_begins_in_the_future_skips_what_is_stored_until_then_unless_it_is_moved()
    {
        await RunAsync(0, 0, new ConsumeOptions { Start = ConsumeStart.At(DateTimeOffset.UtcNow.AddDays(1)) });
        await PublishAsync(0, 10);

        await RunAsync(0, 0);

        await Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Beginning);
        await RunAsync(0, 10);
    }

    [Fact]
    public async Task A_receipt_says_when_the_store_has_kept_an_earlier_message_with_its_id()
    {
        var ids = Enumerable.Range(0, 20).Select(static _ => Guid.NewGuid()).ToArray();
        var first = await SendAllAsync(ids.Where(static (_, index) => index % 3 == 0));

        var second = await SendAllAsync(ids);
        var single = await SendAllAsync(ids[..1]);

        // A real Iggy server does not tell.
        var tells = Hosts.Postgres is not null || Hosts.Server is null;
        Assert.All(second, static receipt => Assert.Equal(SendOutcome.Persisted, receipt.Outcome));
        Assert.DoesNotContain(first, static receipt => receipt.IsDuplicate);
        Assert.Equal(ids.Select((_, index) => tells && index % 3 == 0), second.Select(static receipt => receipt.IsDuplicate));
        Assert.Equal(tells, single[0].IsDuplicate);

        Task<SendReceipt[]> SendAllAsync(IEnumerable<Guid> chosen)
            => Task.WhenAll(chosen.Select(async id => await _mesh.PublishAsync("jobs", 1, new SendOptions(MessageId: id, OrderingKey: "k"))));
    }

    [Fact]
    public async Task An_existing_group_ignores_its_start_until_it_is_removed()
    {
        await RunAsync(0, 0);
        await PublishAsync(0, 10);
        var options = new ConsumeOptions { Start = ConsumeStart.At(await TimeOfAsync(6)) };

        await RunAsync(0, 10, options);
        await Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Beginning);
        await Channels.RemoveReaderAsync("jobs", "workers");
        await RunAsync(6, 10, options);
    }

    [Fact]
    public async Task A_paused_group_stays_paused_across_a_restart_and_continues_where_it_was_moved()
    {
        await PublishAsync(0, 10);
        await using (Consume())
        {
            await ExpectAsync(0, 10);
            await RefusedAsync("is running on b", Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Beginning));
            Assert.True(await Channels.PauseGroupAsync("jobs", "workers"));
            await PublishAsync(10, 20);
        }

        await Reading.Source.Store!.DeleteAsync(DurableChannels.GroupLog, default);
        await using var restarted = Consume();
        var preview = await Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Now, new GroupMoveSettings { IsPreview = true });
        var move = await Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Instant(await TimeOfAsync(6)));

        Assert.Equal((0ul, 10ul, 4ul, 0ul, true), (preview.Repeated, preview.Skipped, move.Repeated, move.Skipped, move.IsExact));
        Assert.True(await Channels.LagAsync("jobs") is [{ IsPaused: true, Lag: 14 }]);
        Assert.Empty(_handled);
        await RefusedAsync("is paused", Channels.RemoveReaderAsync("jobs", "workers"));
        await Channels.ResumeGroupAsync("jobs", "workers");
        await ExpectAsync(6, 20);
    }

    [Fact]
    public async Task A_late_write_of_a_former_owner_does_not_undo_a_move_and_the_move_applies_once()
    {
        await PublishAsync(0, 10);
        await RunAsync(0, 10);

        await Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Beginning);
        foreach (var partition in (await Channels.FindAsync("jobs"))!.Partitions)
        {
            await Reading.Source.Store!.StoreProgressAsync("jobs", (uint)partition.Partition, "chirps.group/workers", partition.NextOffset, default);
        }

        await PublishAsync(10, 11);
        await RunAsync(0, 11);
        await PublishAsync(11, 20);
        await RunAsync(11, 20);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_move_also_repeats_what_other_keys_have_handled_behind_a_failing_one()
    {
        await PublishAsync(0, 10);
        await using (Consume(failing: 0))
        {
            await MeshFixture.Eventually("the others are handled", () => _handled.Count == 9);
        }

        var move = await Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Beginning);

        Assert.Equal((10ul, false), (move.Repeated, move.IsExact));
        _handled.Clear();
        await RunAsync(0, 10);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_position_skips_nothing_in_a_channel_that_was_emptied_or_deleted(bool isDeleted)
    {
        await PublishAsync(0, 10);
        await RunAsync(0, 0, _atEnd);

        await (isDeleted ? Channels.DeleteAsync("jobs") : Channels.EmptyAsync("jobs"));

        await PublishAsync(10, 40);
        await RunAsync(10, 40, _atEnd);
    }

    [Fact]
    public async Task A_group_with_a_member_of_an_older_version_is_neither_paused_nor_moved()
    {
        await RunAsync(0, 0);
        await using var older = GroupMember.StartHolding(Reading, new LocalMember("jobs", "workers", "old/5be1c09a77d2") { Partitions = 2 }, static claim => claim.Revoked);
        await MeshFixture.Eventually("it owns the first partition", async () => older.HasClaims && await Channels.LagAsync("jobs") is [{ Partitions: [{ Owner: "old" }, _] }]);

        await RefusedAsync("older version on old", Channels.PauseGroupAsync("jobs", "workers"));
        await RefusedAsync("older version on old", Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Now));

        Assert.True(await Channels.LagAsync("jobs") is [{ IsPaused: false, Partitions: [{ Owner: "old", IsOwnerSilent: true }, _] }]);
    }

    [Fact]
    public async Task Partitions_are_added_to_a_used_channel_only_by_force_and_are_used_at_once()
    {
        await RunAsync(0, 0, _atEnd);
        await PublishAsync(0, 10);
        await RefusedAsync("'workers' has a lag of 10", Channels.SetPartitionsAsync("jobs", 4));
        await using var consumer = Consume(_atEnd);
        await ExpectAsync(0, 10);
        await RefusedAsync("published in the last 20 s", Channels.SetPartitionsAsync("jobs", 4));

        var change = await Channels.SetPartitionsAsync("jobs", 4, force: true);

        await PublishAsync(10, 50);
        await ExpectAsync(10, 50);
        Assert.Equal(new PartitionChange(2, 4, "a message was published in the last 20 s"), change);
        Assert.Equal(4, (await Channels.FindAsync("jobs"))!.Partitions.Count(static partition => partition.Messages > 0));
    }

    [Fact]
    public async Task Concurrent_commands_add_partitions_once_and_a_setting_chooses_those_of_a_new_channel()
    {
        var changes = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Channels.SetPartitionsAsync("jobs", 5)));
        await Channels.PublishAsync("wide", "1"u8.ToArray());

        Assert.Equal([2, 5, 5], changes.Select(static change => change.Before).Order());
        Assert.Equal((5, 7), ((await Channels.FindAsync("jobs"))!.Partitions.Count, (await Channels.FindAsync("wide"))!.Partitions.Count));
    }

    [Fact]
    public async Task Mistaken_commands_are_refused()
    {
        await RefusedAsync("has no group 'wokers'", Channels.PauseGroupAsync("jobs", "wokers"));
        await RefusedAsync("cannot be removed", Channels.SetPartitionsAsync("jobs", 1, force: true));
        await RefusedAsync("stream provider", Channels.MoveGroupAsync("orleans/shop/events", "orleans", ReplayStart.Now));
        await Assert.ThrowsAsync<ArgumentException>(() => Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Instant(DateTimeOffset.UtcNow.AddHours(1))));
        await Assert.ThrowsAsync<ArgumentException>(() => Channels.SetPartitionsAsync("orleans/shop/events", 9, force: true));
        await Assert.ThrowsAsync<ArgumentException>(() => Channels.SetPartitionsAsync("chirps.broadcast", 9, force: true));
    }

    private static async Task RefusedAsync(string why, Task command) => Assert.Contains(why, (await Assert.ThrowsAsync<ChannelException>(() => command)).Message, StringComparison.Ordinal);

    private IMeshSubscription Consume(ConsumeOptions? options = null, int failing = -1) => _mesh.Consume<int>("jobs", "workers", (job, _, _) =>
    {
        _handled.Enqueue(job == failing ? throw new FormatException() : job);
        return default;
    }, options);

    private async Task RunAsync(int from, int to, ConsumeOptions? options = null)
    {
        await using var consumer = Consume(options);
        await ExpectAsync(from, to);
    }

    /// <summary>Waits until the group has no lag, and checks what it has handled since the last call.</summary>
    private async Task ExpectAsync(int from, int to)
    {
        await MeshFixture.Eventually("all are handled", async () => _handled.Count >= to - from && await Channels.LagAsync("jobs") is [{ Lag: 0 }]);
        Assert.Equal(Enumerable.Range(from, to - from), _handled.Order());
        _handled.Clear();
    }

    private async Task PublishAsync(int from, int to)
    {
        for (var job = from; job < to; job++)
        {
            Assert.Equal(SendOutcome.Persisted, (await _mesh.PublishAsync("jobs", job, new SendOptions(OrderingKey: $"{job}"))).Outcome);
        }
    }

    private async Task<DateTimeOffset> TimeOfAsync(int job) => (await _mesh.ReplayAsync<int>("jobs").SingleAsync(message => message.Value == job)).StoredAt!.Value;
}
