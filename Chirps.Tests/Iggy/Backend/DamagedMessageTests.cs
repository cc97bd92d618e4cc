using System.Collections.Concurrent;
using System.Net;
using System.Text.RegularExpressions;
using Chirps.Channels.Copying;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Iggy 0.9 answers a poll of a damaged batch with no message and no error.</summary>
[Trait("Group", "processes")]
public sealed partial class DamagedMessageTests : IAsyncLifetime
{
    private const string OneServer = "--release 0.9-edge --servers 1";

    /// <summary>The silo has the grain of other tests that subscribes to every channel, and has no observer for this one.</summary>
    private const string GapOfListener = "Orleans.Streams.StreamConsumerExtension.103403";

    private readonly ImitatedMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [IndependentServerTheory]
    [InlineData(OneServer, 0, 0)]
    [InlineData(OneServer, 7, 9)]
    [InlineData("--release 0.9", 3, 6)]
    public async Task A_replay_passes_damage_only_after_it_was_given_up(string servers, ulong first, ulong last)
    {
        await StartAsync(servers, $"{first} {last}");

        var preview = await _mesh.Channels.SkipDamagedAsync("orders", 0, last, isPreview: true);
        var stuck = await Assert.ThrowsAsync<ChannelException>(_mesh.ReplayAsync);
        var skipped = await _mesh.Channels.SkipDamagedAsync("orders", 0, first);
        var items = await _mesh.ReplayAsync();

        Assert.Contains($"chirps channels orders --skip-damaged 0:{first}", stuck.Message, StringComparison.Ordinal);
        Assert.Equal((first, last, preview), (skipped.First, skipped.Last, skipped));
        var gap = Assert.Single(items, static item => item.Gap is not null).Gap!;
        Assert.Equal((first, last + 1, 10 - (last + 1 - first)), (gap.Wanted, gap.First, (ulong)items.Length - 1));
    }

    [IndependentServerFact]
    public async Task Nothing_is_given_up_that_can_be_read_or_while_all_reads_fail()
    {
        await StartAsync(OneServer, "3 4");

        var readable = await Assert.ThrowsAsync<ChannelException>(() => _mesh.Channels.SkipDamagedAsync("orders", 0, 2));
        var absent = await Assert.ThrowsAsync<ChannelException>(() => _mesh.Channels.SkipDamagedAsync("orders", 0, 10));
        var noPartition = await Assert.ThrowsAsync<ChannelException>(() => _mesh.Channels.SkipDamagedAsync("orders", 1, 3));
        await _mesh.Cluster.RunAsync("blank orders 1000000");
        var failing = await Assert.ThrowsAsync<ChannelException>(() => _mesh.Channels.SkipDamagedAsync("orders", 0, 3));

        Assert.Equal(
            [ChannelFault.Conflict, ChannelFault.Conflict, ChannelFault.UnknownPartition, ChannelFault.Unavailable],
            [readable.Fault, absent.Fault, noPartition.Fault, failing.Fault]);
        Assert.Empty(await _mesh.Store.ListReadersAsync("orders", default));
    }

    [IndependentServerFact]
    public async Task Messages_that_were_given_up_are_read_if_the_server_returns_them_again()
    {
        await StartAsync(OneServer, "3 4");
        await _mesh.Channels.SkipDamagedAsync("orders", 0, 3);

        await _mesh.Cluster.RunAsync("damage orders");

        Assert.Equal(10, (await _mesh.ReplayAsync()).Count(static item => item.Gap is null));
    }

    [IndependentServerFact]
    public async Task A_failed_read_skips_no_message_that_the_server_returns_again()
    {
        await StartAsync(OneServer, "3 4");
        await _mesh.Channels.SkipDamagedAsync("orders", 0, 3);
        await _mesh.Cluster.RunAsync("damage orders");

        await _mesh.Cluster.RunAsync("blank orders 1");

        Assert.Equal(3ul, (await _mesh.Store.FindOneAsync("orders", 0, Seek.Offset(3), default))?.Offset);
    }

    [IndependentServerFact]
    public async Task An_intact_message_between_damaged_ones_is_not_given_up()
    {
        await StartAsync(OneServer, "3 4");
        await _mesh.Cluster.RunAsync("damage orders 6 7");

        var earlier = await _mesh.Channels.SkipDamagedAsync("orders", 0, 3);
        var later = await _mesh.Channels.SkipDamagedAsync("orders", 0, 7);

        Assert.Equal([(3ul, 4ul), (6ul, 7ul)], [(earlier.First, earlier.Last), (later.First, later.Last)]);
        Assert.Equal(6, (await _mesh.ReplayAsync()).Count(static item => item.Gap is null));
    }

    [IndependentServerFact]
    public async Task Only_the_range_that_was_confirmed_is_given_up()
    {
        await using var cluster = await ImitatedCluster.StartAsync(OneServer.Split(' '));
        await using var silo = new RunningSilo();
        await silo.StartAsync($"--Chirps:Backends:Iggy:Url={cluster.Url}");
        await using var client = new IggyClient(cluster.Options);
        var store = new IggyStore(client, ImitatedMesh.Stream);
        await FillAsync(store, "invoices");
        await cluster.RunAsync("damage invoices 1 2");
        using var http = new HttpClient();

        using var refused = await PostAsync(last: 1);
        var readers = await store.ListReadersAsync("invoices", default);
        using var accepted = await PostAsync(last: 2);

        Assert.Equal([HttpStatusCode.Conflict, HttpStatusCode.OK], [refused.StatusCode, accepted.StatusCode]);
        Assert.DoesNotContain(readers, static reader => reader.Name.StartsWith(GivenUpRanges.Prefix, StringComparison.Ordinal));

        Task<HttpResponseMessage> PostAsync(int last)
            => http.PostAsync(new Uri($"{silo.Address}/api/channels/skip-damaged?name=invoices&partition=0&offset=1&first=1&last={last}"), null);
    }

    [IndependentServerFact]
    public async Task A_reader_can_be_removed_after_a_part_of_the_group_log_was_given_up()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(1);
        await FillAsync(_mesh.Store, DurableChannels.GroupLog);
        await _mesh.Cluster.RunAsync($"damage {DurableChannels.GroupLog} 1 1");

        await _mesh.Channels.SkipDamagedAsync(DurableChannels.GroupLog, 0, 1);

        Assert.Null(await Record.ExceptionAsync(() => _mesh.Channels.RemoveReaderAsync("orders", "billing")));
    }

    [IndependentServerTheory]
    [InlineData("a", true)]
    [InlineData("b", false)]
    [Expects(LogEvent.PartitionGap)]
    public async Task Nodes_agree_after_a_command_although_only_one_has_read_a_lost_pause(string through, bool pauses)
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(1);
        await _mesh.Store.RegisterAsync("orders", new ReaderRecord(ReaderKind.Group, "billing"), default);
        await _mesh.Channels.PauseGroupAsync("orders", "billing");
        var (first, firstLog, firstStore) = (_mesh.Channels, _mesh.Backend.Reading.Steering, _mesh.Store);
        await _mesh.Cluster.RunAsync($"damage {DurableChannels.Steering} 0 0");
        await first.SkipDamagedAsync(DurableChannels.Steering, 0, 0);
        await _mesh.StartNodeAsync("b");
        var channels = through == "a" ? first : _mesh.Channels;

        await (pauses ? channels.PauseGroupAsync("orders", "billing") : channels.ResumeGroupAsync("orders", "billing"));

        Assert.Equal(pauses, (await firstLog.FindAsync(firstStore, "orders", "billing", default)).Paused);
        Assert.Equal(pauses, (await _mesh.Backend.Reading.Steering.FindAsync(_mesh.Store, "orders", "billing", default)).Paused);
    }

    [IndependentServerFact]
    public async Task Later_messages_at_the_same_offsets_are_not_given_up()
    {
        await StartAsync(OneServer, "3 4");
        await _mesh.Channels.SkipDamagedAsync("orders", 0, 3);

        await _mesh.Channels.EmptyAsync("orders");
        await _mesh.PublishAsync(10);
        await _mesh.Cluster.RunAsync("damage orders 3 4");

        await Assert.ThrowsAsync<ChannelException>(_mesh.ReplayAsync);
    }

    [IndependentServerFact]
    public async Task A_search_by_time_names_the_damaged_offset_and_then_finds_the_next_message()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(10);
        var time = Seek.Time((await _mesh.Store.FindOneAsync("orders", 0, Seek.Offset(4), default))!.Value.StoredAt);
        await _mesh.Cluster.RunAsync("damage orders 4 4");

        var stuck = await Assert.ThrowsAsync<StoreException>(() => _mesh.Store.FindOneAsync("orders", 0, time, default));
        await _mesh.Channels.SkipDamagedAsync("orders", 0, 4);

        Assert.EndsWith("--skip-damaged 0:4", stuck.Message, StringComparison.Ordinal);
        Assert.Equal(5ul, (await _mesh.Store.FindOneAsync("orders", 0, time, default))?.Offset);
    }

    [IndependentServerFact]
    public async Task A_copy_gets_past_the_only_message_of_a_partition_after_it_was_given_up()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(1);
        await _mesh.Cluster.RunAsync("damage orders 0 0");

        await _mesh.Channels.SkipDamagedAsync("orders", 0, 0);

        Assert.Equal(1ul, await new SourcePartition(_mesh.Store, "orders", 0).SkipDamageAsync(0, default));
    }

    [IndependentServerTheory]
    [InlineData("invoices", "No reader gets them", new[] { 2 })]
    [InlineData(DurableChannels.Steering, "pause", new[] { 1, 2 })]
    [Expects(LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp, LogEvent.PartitionGap, LogEvent.ReaderSkipped, GapOfListener)]
    public async Task The_command_in_the_warning_says_what_it_gives_up_and_lets_a_group_continue(string channel, string loss, int[] expected)
    {
        await using var cluster = await ImitatedCluster.StartAsync(OneServer.Split(' '));
        await using var silo = new RunningSilo();
        await silo.StartAsync($"--Chirps:Backends:Iggy:Url={cluster.Url}", "--Chirps:Backends:Iggy:Partitions=1", "--Chirps:Backends:Iggy:ClaimTimeout=60s");
        var (mesh, channels) = (silo.Services.GetRequiredService<IMesh>(), silo.Services.GetRequiredService<IDurableChannels>());
        await mesh.PublishAsync("invoices", 1);
        await mesh.PublishAsync("invoices", 2);
        await MeshFixture.Eventually("the outbox is empty", () => channels.Status.Outbox.Messages == 0);
        await using (var client = new IggyClient(cluster.Options))
        {
            var paused = new SteeringRecord("others", "audit") { Revision = 1, Paused = true };
            await SteeringLog.AppendAsync(new IggyStore(client, ImitatedMesh.Stream), paused, default);
        }

        await cluster.RunAsync($"damage {channel} 0 0");
        var handled = new ConcurrentQueue<int>();
        await using var group = mesh.Consume<int>("invoices", "billing", (order, _, _) =>
        {
            handled.Enqueue(order);
            return default;
        });
        var named = Match.Empty;
        await MeshFixture.Eventually("the problem names a command", () =>
        {
            named = Command().Match(channels.Status.Problem ?? "");
            return named.Success;
        });
        Assert.Empty(handled);

        var skipped = await silo.RunAsync([.. named.Groups[1].Value.Split(' '), "--yes"]);

        Assert.Equal(ExitCode.Ok, skipped.Code);
        Assert.Contains($"1 message of {channel}", skipped.Output, StringComparison.Ordinal);
        Assert.Contains(loss, skipped.Output, StringComparison.Ordinal);
        await MeshFixture.Eventually("the group has the rest", () => handled.Contains(2));
        Assert.Equal(expected, handled.Order());
    }

    [GeneratedRegex(@"chirps (channels \S+ --skip-damaged \d+:\d+)")]
    private static partial Regex Command();

    private static async Task FillAsync(IggyStore store, string channel)
    {
        IggyMessage[] messages = [.. Enumerable.Range(1, 4).Select(static id => new IggyMessage("1"u8.ToArray()) { Id = (UInt128)id })];
        await store.EnsureAsync(channel, ChannelLayout.Of(channel, 1, TimeSpan.FromDays(1)), default);
        await store.AppendAsync(channel, 0, messages, default, default);
    }

    private async Task StartAsync(string servers, string damaged)
    {
        await _mesh.StartAsync(servers);
        await _mesh.PublishAsync(10);
        await _mesh.Cluster.RunAsync($"damage orders {damaged}");
    }
}
