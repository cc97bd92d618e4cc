using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Iggy;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Hosting;

/// <summary>Dead letters as a list that an operator works through, and other work that waits.</summary>
[Trait(TestServer.Trait, "Iggy")]
[Expects(LogEvent.ConsumerGaveUp)]
public class DeadLetterTests : IAsyncLifetime
{
    private const string Letters = "jobs.dead";

    private static readonly DeadLetterFilter _all = new();

    private readonly ConcurrentQueue<string> _handled = new();
    private volatile bool _isDown = true;

    protected MeshHosts Hosts { get; } = new() { Server = TestServer.Configured() };

    protected IHost Host { get; private set; } = null!;

    private IMesh Mesh => Host.Services.GetRequiredService<IMesh>();

    private IDurableChannels Channels => Host.Services.GetRequiredService<IDurableChannels>();

    public virtual async Task InitializeAsync()
    {
        Host = await Hosts.StartHostAsync("b", configure: static options => options.Backends.Iggy.Partitions = 2);
        await MeshFixture.Eventually("the store is reached", async () => (await Mesh.PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
    }

    public Task DisposeAsync() => Hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_dead_letter_tells_what_failed_where_and_why()
    {
        await using var billing = Consume("billing");
        var receipt = await Mesh.PublishAsync("jobs", 7, new SendOptions { OrderingKey = "alice", Headers = new MessageHeaders([new("tenant", "42")]) });

        var letter = Assert.Single(await WaitForAsync(1));

        Assert.Equal((receipt.MessageId, "billing", "alice", "b", 1), (letter.MessageId, letter.Reader, letter.Key, letter.Node, letter.Attempts));
        Assert.Equal(("refused", "System.TimeoutException: no database for 7"), (letter.Reason, letter.Error));
        Assert.Contains($"{nameof(DeadLetterTests)}.{nameof(Handle)}", letter.StackTrace, StringComparison.Ordinal);
        Assert.Equal("7", Encoding.UTF8.GetString(letter.Payload));
        Assert.Equal([new("tenant", "42")], letter.Headers);
        Assert.Equal([new DeadLetterCount(Letters, 1, letter.StoredAt)], await Channels.CountDeadLettersAsync());
    }

    [Fact]
    public async Task A_long_exception_is_cut_between_two_characters()
    {
        var options = new ConsumeOptions { Retry = new RetryOptions { AttemptsMax = 1 } };
        await using var billing = Mesh.Consume<int>("jobs", "billing", static (_, _, _) => throw new IOException(new string('€', 5000)), options);
        await Mesh.PublishAsync("jobs", 7);

        var letter = Assert.Single(await WaitForAsync(1));

        Assert.Equal("System.IO.IOException: " + new string('€', (8192 - 23) / 3), letter.StackTrace);
    }

    [Fact]
    public async Task One_letter_is_resent_another_is_discarded_and_the_earlier_ones_still_wait()
    {
        await using var billing = Consume("billing");
        var letters = await FailAsync(4);

        Assert.Equal(1, await Channels.ResendDeadLettersAsync(Letters, new DeadLetterFilter { Ids = [letters[2].Id] }));
        Assert.Equal(1, await Channels.DiscardDeadLettersAsync(Letters, new DeadLetterFilter { Error = "FOR 1" }));

        Assert.Equal([letters[0].Id, letters[3].Id], (await ListAsync()).Select(static letter => letter.Id));
        Assert.Equal(2, Assert.Single(await Channels.CountDeadLettersAsync()).Waiting);
        Assert.Equal(0, await Channels.ResendDeadLettersAsync(Letters, new DeadLetterFilter { Ids = [letters[1].Id, letters[2].Id] }));
        Assert.Equal(2, await Channels.ResendAsync(Letters));
        await MeshFixture.Eventually("three are handled", () => _handled.Count >= 3);
        Assert.Equal(["billing 2", "billing 0", "billing 3"], _handled);
        Assert.Empty(await Channels.CountDeadLettersAsync());
    }

    [Fact]
    public async Task The_offset_that_older_versions_see_passes_settled_letters_but_no_waiting_one()
    {
        await using var billing = Consume("billing");
        var letters = await FailAsync(3);

        await Channels.DiscardDeadLettersAsync(Letters, new DeadLetterFilter { Ids = [letters[1].Id] });
        var before = await Channels.LagAsync(Letters, [DurableChannels.Resender]);
        await Channels.DiscardDeadLettersAsync(Letters, new DeadLetterFilter { Limit = 1 });

        Assert.Equal((3ul, 1ul), (before[0].Lag, (await Channels.LagAsync(Letters, [DurableChannels.Resender]))[0].Lag));
    }

    [Fact]
    public async Task The_letters_of_two_groups_for_one_message_are_settled_separately()
    {
        await using var billing = Consume("billing");
        await using var shipping = Consume("shipping");
        await Mesh.PublishAsync("jobs", 1);
        await WaitForAsync(2);

        Assert.Equal(1, await Channels.DiscardDeadLettersAsync(Letters, new DeadLetterFilter { Reader = "shipping" }));

        Assert.Equal("billing", Assert.Single(await ListAsync()).Reader);
    }

    [Fact]
    public async Task A_resent_message_that_fails_again_waits_again()
    {
        await using var billing = Consume("billing");
        await Mesh.PublishAsync("jobs", 1);
        var first = Assert.Single(await WaitForAsync(1));

        await Channels.ResendDeadLettersAsync(Letters, _all);

        var second = Assert.Single(await WaitForAsync(1));
        Assert.Equal((first.MessageId, null), (second.MessageId, second.Key));
        Assert.NotEqual(first.Id, second.Id);
    }

    [Fact]
    public async Task A_replay_leaves_out_a_resent_copy_unless_it_is_asked_for()
    {
        await using var billing = Consume("billing");
        await FailAsync(2);
        await Channels.ResendAsync(Letters);
        await PublishAsync(2);

        Assert.Equal([0, 1, 2], await ReplayAsync(new ReplayOptions { Limit = 3 }));
        Assert.Equal([0, 1, 0, 1, 2], await ReplayAsync(new ReplayOptions { IncludeResent = true }));

        async Task<List<int>> ReplayAsync(ReplayOptions options) => await Mesh.ReplayAsync<int>("jobs", options).Select(static message => message.Value).ToListAsync();
    }

    [Fact]
    public async Task A_message_that_fails_again_after_a_move_is_a_new_letter()
    {
        await using var billing = Consume("billing");
        await PublishAsync(1);
        await WaitForAsync(1);
        await Channels.DiscardDeadLettersAsync(Letters, _all);

        await MoveAsync(ReplayStart.Beginning);

        await WaitForAsync(1);
    }

    [Fact]
    public async Task A_message_that_fails_again_after_its_group_was_removed_is_a_new_letter()
    {
        await FailAndRemoveGroupAsync();
        await Channels.DiscardDeadLettersAsync(Letters, _all);
        _isDown = true;

        await using var billing = Consume("billing");

        await WaitForAsync(1);
    }

    [Fact]
    [Expects(LogEvent.PartitionWentBack)]
    public async Task A_message_that_is_imported_again_into_its_emptied_channel_and_fails_is_a_new_letter()
    {
        var options = new SendOptions(MessageId: Guid.NewGuid(), OrderingKey: "import");
        await using var billing = Consume("billing");
        await Mesh.PublishAsync("jobs", 7, options);
        await WaitForAsync(1);
        await Channels.DiscardDeadLettersAsync(Letters, _all);

        await Host.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link.Store!.EmptyAsync("jobs", CancellationToken.None);
        await Mesh.PublishAsync("jobs", 7, options);

        await WaitForAsync(1);
    }

    [Fact]
    public async Task A_letter_of_a_removed_group_is_not_resent_and_still_waits()
    {
        await FailAndRemoveGroupAsync();

        var refusal = await Assert.ThrowsAsync<ChannelException>(() => Channels.ResendDeadLettersAsync(Letters, _all));

        Assert.Contains("is for group 'billing', which the store does not know", refusal.Message, StringComparison.Ordinal);
        Assert.Single(await ListAsync());
    }

    [Fact]
    public async Task A_letter_that_cannot_be_resent_does_not_hold_back_later_ones()
    {
        await FailAndRemoveGroupAsync();
        _isDown = true;
        await using var audit = Consume("audit");
        await WaitForAsync(2);
        _isDown = false;

        var refusal = await Assert.ThrowsAsync<ChannelException>(() => Channels.ResendDeadLettersAsync(Letters, new DeadLetterFilter { Limit = 1 }));

        Assert.StartsWith("1 messages were resent, and 1 still wait.", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("billing", Assert.Single(await ListAsync()).Reader);
        await MeshFixture.Eventually("the other group has its message", () => _handled.Contains("audit 0"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_letter_of_a_node_that_does_not_run_is_not_resent_and_still_waits(bool hasInbox)
    {
        var backend = Host.Services.GetRequiredService<IggyBackendFactory>().Backend!;
        if (hasInbox)
        {
            await backend.Link.PartitionsAsync(DurableChannels.Inbox(Chirps.Engine.Membership.MemberId.Parse("gone")), CancellationToken.None);
        }

        var dead = new DeadLetterHeaders("refused", "jobs", DeadLetterHeaders.NoPartition, 0, "gone") { Consumer = "gone" };
        await backend.DeadLetterAsync(new DurableHeader(Guid.NewGuid(), backend.Self, "jobs", default), "1"u8.ToArray(), dead, NullLogger.Instance, static () => false);
        await WaitForAsync(1);

        var refusal = await Assert.ThrowsAsync<ChannelException>(() => Channels.ResendDeadLettersAsync(Letters, _all));

        Assert.Contains("is for node 'gone', which does not run", refusal.Message, StringComparison.Ordinal);
        Assert.Single(await ListAsync());
    }

    [Theory]
    [InlineData(2, 30, 30)]
    [InlineData(7, 30, 30)]
    [InlineData(1, 30, 1)]
    [InlineData(2, 0, null)]
    public async Task Dead_letters_that_last_as_long_as_their_channel_are_kept_longer_with_it(int daysOfLetters, int days, int? expected)
    {
        await Channels.RetainAsync("jobs", TimeSpan.FromDays(2));
        await Channels.RetainAsync(Letters, TimeSpan.FromDays(daysOfLetters));

        await Channels.RetainAsync("jobs", TimeSpan.FromDays(days));
        await Channels.RetainAsync("jobs", TimeSpan.FromHours(1));

        var store = Host.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link.Store!;
        Assert.Equal(expected, (await store.DescribeAsync(Letters, ExactEnds.None, CancellationToken.None))!.Summary.Limit?.Days);
    }

    [Fact]
    public async Task A_channel_whose_name_is_too_long_for_dead_letters_can_change_its_retention()
    {
        var channel = new string('c', 255);

        await Channels.RetainAsync(channel, TimeSpan.FromDays(2));

        var store = Host.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link.Store!;
        Assert.Equal(2, (await store.DescribeAsync(channel, ExactEnds.None, CancellationToken.None))!.Summary.Limit?.Days);
    }

    [Fact]
    public async Task The_record_of_settled_letters_outlasts_their_retention()
    {
        await using var billing = Consume("billing");
        await FailAsync(1);
        await Channels.RetainAsync(Letters, TimeSpan.FromDays(1));

        await Channels.DiscardDeadLettersAsync(Letters, _all);

        // Stores remove whole segments, so a letter can stay longer than a later message of another channel.
        var store = Host.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link.Store!;
        Assert.Null((await store.DescribeAsync(DurableChannels.SettledOf(Letters), ExactEnds.None, CancellationToken.None))!.Summary.Limit);
    }

    [Theory]
    [InlineData(0, new[] { 0, 1, 2, 9 })]
    [InlineData(1, new[] { 1, 0, 2, 9 })]
    public async Task A_moved_group_skips_a_resent_copy_only_if_it_gets_the_original_again(int first, int[] expected)
    {
        await using var billing = Consume("billing");
        await FailAsync(2);
        await Channels.ResendAsync(Letters);
        await PublishAsync(2);
        await MeshFixture.Eventually("all are handled", () => _handled.Count == 3);
        _handled.Clear();

        await MoveAsync(ReplayStart.Instant((await Mesh.ReplayAsync<int>("jobs").ElementAtAsync(first)).StoredAt!.Value));
        await PublishAsync(9);

        await MeshFixture.Eventually("the last one is handled", () => _handled.Contains("billing 9"));
        Assert.Equal(expected.Select(static job => $"billing {job}"), _handled);
    }

    [Fact]
    public async Task A_copy_that_is_resent_after_a_move_is_handled()
    {
        await using var billing = Consume("billing");
        await FailAsync(1);
        await MoveAsync(ReplayStart.Beginning);

        await Channels.ResendAsync(Letters);

        await MeshFixture.Eventually("the original and the copy are handled", () => _handled.Count == 2);
        await MeshFixture.Eventually("both count as received", () => NodeOf(Host).Metrics.ToPrometheusText().Contains("_messages_received_total{profile=\"durable\"} 2\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task All_nodes_are_degraded_and_stay_ready_while_dead_letters_wait()
    {
        var other = await Hosts.StartHostAsync("c");
        await using var billing = Consume("billing");
        await FailAsync(3);

        await MeasureUntilAsync(other, "dead letters", "3 wait in jobs.dead");

        Assert.Contains("chirps_durable_dead_waiting{channel=\"jobs.dead\"} 3\n", NodeOf(Host).Metrics.ToPrometheusText(), StringComparison.Ordinal);
        await Channels.DiscardDeadLettersAsync(Letters, _all);
        await MeasureUntilAsync(other, "dead letters", null);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_paused_group_is_a_problem_at_half_of_the_retention()
    {
        _isDown = false;
        await using var billing = Consume("billing");
        await PublishAsync(0);
        await MeshFixture.Eventually("the group works", () => !_handled.IsEmpty);
        await Channels.PauseGroupAsync("jobs", "billing");
        await PublishAsync(1);
        var stored = (await Channels.LagAsync("jobs"))[0].OldestStoredAt!.Value;

        // The retention is far longer than a measurement takes, so the message is still there at half of it.
        await Channels.RetainAsync("jobs", TimeSpan.FromSeconds(20));
        await MeasureUntilAsync(Host, "retention", "messages of jobs have waited for billing over half the time that they are kept");

        Assert.True(DateTimeOffset.UtcNow - stored >= TimeSpan.FromSeconds(10));
        var metrics = NodeOf(Host).Metrics.ToPrometheusText();
        Assert.Matches("chirps_durable_reader_age_seconds{channel=\"jobs\",reader=\"billing\"} [1-9]", metrics);
        Assert.Contains("chirps_durable_retention_seconds{channel=\"jobs\"} 20\n", metrics, StringComparison.Ordinal);
        await Channels.RetainAsync("jobs", TimeSpan.Zero);
        await Channels.ResumeGroupAsync("jobs", "billing");
        await MeshFixture.Eventually("no message waits", async () => (await Channels.LagAsync("jobs"))[0].OldestStoredAt is null);
    }

    private protected static MeshNode NodeOf(IHost host) => host.Services.GetRequiredService<MeshNode>();

    private protected static async Task<string> MeasureAsync(IHost host)
    {
        await host.Services.GetRequiredService<IggyBackendFactory>().Backend!.Owed!.RunOnceAsync(isComplete: true, CancellationToken.None);
        return NodeOf(host).Metrics.ToPrometheusText();
    }

    private protected Task<string> MeasureAsync() => MeasureAsync(Host);

    private protected Task MeasureUntilAsync(IHost observer, string check, string? text) => MeshFixture.Eventually($"{check} says '{text}'", async () =>
    {
        await MeasureAsync();
        var health = NodeOf(observer).Health();
        return health.IsReady && health.Checks.FirstOrDefault(one => one.Name == check && one.IsDegraded)?.Text == text;
    });

    private protected IAsyncDisposable Consume(string group)
        => Mesh.Consume<int>("jobs", group, (job, _, _) => Handle(group, job), new ConsumeOptions { Retry = new RetryOptions { AttemptsMax = 1 } });

    [MethodImpl(MethodImplOptions.NoInlining)]
    private ValueTask Handle(string group, int job)
    {
        if (_isDown)
        {
            throw new TimeoutException($"no database for {job}");
        }

        _handled.Enqueue($"{group} {job}");
        return default;
    }

    private async Task PublishAsync(int job) => await Mesh.PublishAsync("jobs", job, new SendOptions { OrderingKey = "alice" });

    private async Task FailAndRemoveGroupAsync()
    {
        await using (Consume("billing"))
        {
            await FailAsync(1);
        }

        Assert.True(await Channels.RemoveReaderAsync("jobs", "billing"));
    }

    private async Task MoveAsync(ReplayStart position)
    {
        await Channels.PauseGroupAsync("jobs", "billing");
        await Channels.MoveGroupAsync("jobs", "billing", position);
        await Channels.ResumeGroupAsync("jobs", "billing");
    }

    /// <summary>Makes dead letters of the jobs from 0 on, and then repairs the handler.</summary>
    private protected async Task<DeadLetterReport[]> FailAsync(int jobs)
    {
        for (var job = 0; job < jobs; job++)
        {
            await PublishAsync(job);
        }

        var letters = await WaitForAsync(jobs);
        _isDown = false;
        return letters;
    }

    private async Task<DeadLetterReport[]> WaitForAsync(int count)
    {
        await MeshFixture.Eventually($"{count} letters wait", async () => await Channels.FindAsync(Letters) is not null && (await ListAsync()).Length == count);
        return await ListAsync();
    }

    private ValueTask<DeadLetterReport[]> ListAsync() => Channels.ListDeadLettersAsync(Letters).ToArrayAsync();
}
