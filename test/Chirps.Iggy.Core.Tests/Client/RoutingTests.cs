using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Iggy.Client;

/// <summary>The client against the imitation of a cluster of Iggy 0.10.</summary>
[Trait("Group", "processes")]
public sealed class RoutingTests : IAsyncLifetime
{
    private const int Send = 101;
    private const int Login = 40;

    private static readonly IggyConsumer _reader = IggyConsumer.Of("reader");

    private ImitatedCluster? _cluster;
    private IggyClient? _client;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await (_client?.DisposeAsync().AsTask() ?? Task.CompletedTask);
        await (_cluster?.DisposeAsync().AsTask() ?? Task.CompletedTask);
    }

    [IndependentServerFact]
    public async Task Concurrent_writes_reach_their_primaries_in_order_and_none_is_refused()
    {
        var (cluster, client) = await StartAsync();
        await SendAsync(client, 0, 0);

        await Task.WhenAll(Enumerable.Range(1, 89).SelectMany(number => new[] { SendAsync(client, (uint)number / 30, number), client.StoreOffsetAsync(_reader, "s", "t", 0, 0).AsTask() }));

        Assert.Equal([0, 1, 2], (await cluster.PrimariesAsync("t")).Order());
        Assert.Equal(Texts(90), await cluster.StoredAsync("t"));
        Assert.Equal((0, 0, 0), (await cluster.AnswersAsync(Send, 58), await cluster.AnswersAsync(Send, 89), await cluster.AnswersAsync(121, 58)));
        Assert.Equal(1, await cluster.AnswersAsync(Login, 0));
    }

    [IndependentServerFact]
    public async Task Sends_polls_and_offsets_follow_a_primary_that_moves()
    {
        var (cluster, client) = await StartAsync();

        for (var number = 0; number < 3; number++)
        {
            await cluster.RunAsync($"move t 0 {(number + 1) % 3}");
            await SendAsync(client, 0, number);
            await cluster.RunAsync($"move t 0 {(number + 2) % 3}");
            await client.StoreOffsetAsync(_reader, "s", "t", 0, (ulong)number);
        }

        await cluster.RunAsync("move t 0 0");
        Assert.Equal([0, 1, 2], await ServerKit.PollAsync(client, PollingStrategy.First));
        Assert.Equal(2ul, (await client.GetOffsetAsync(_reader, "s", "t", 0))!.Value.StoredOffset);
    }

    [IndependentServerFact]
    public async Task A_send_whose_outcome_is_open_is_repeated_and_stored_once()
    {
        var (cluster, client) = await StartAsync();
        await cluster.RunAsync("lose 1");

        var place = await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(0));

        Assert.Equal((0ul, 1), (place!.Value.Offset, await cluster.AnswersAsync(Send, 57)));
        Assert.Equal(Texts(1), await cluster.StoredAsync("t"));
    }

    [IndependentServerFact]
    public async Task A_refusal_after_an_open_attempt_leaves_the_outcome_unknown()
    {
        var (cluster, client) = await StartAsync();
        await cluster.RunAsync("fail 101 10006");
        await cluster.RunAsync("fail 101 57"); // the last one comes first

        var failure = await Assert.ThrowsAsync<IggyException>(() => SendAsync(client, 0, 0));

        Assert.Equal((10006u, true), (failure.Code, failure.MayHaveTakenEffect));
    }

    [IndependentServerFact]
    public async Task Changes_of_metadata_follow_the_leader_also_when_they_are_concurrent()
    {
        var (cluster, client) = await StartAsync();
        await cluster.RunAsync("leader 2");

        await Task.WhenAll(Enumerable.Range(0, 5).Select(number => client.CreateTopicAsync("s", $"new{number}", 1).AsTask()));
        await client.SendAsync("s", "new4", Partitioning.To(0), ServerKit.Message(0));

        Assert.Equal(Texts(1), await cluster.StoredAsync("new4"));
    }

    [IndependentServerFact]
    public async Task The_session_and_its_group_survive_the_loss_of_the_only_configured_server()
    {
        var (cluster, client) = await StartAsync("--election", "0.3", "--commit", "0.3");
        await client.CreateGroupAsync("s", "t", "g");
        await client.JoinGroupAsync("s", "t", "g");
        var partition = (uint)Array.IndexOf(await cluster.PrimariesAsync("t"), 0);
        var open = SendAsync(client, partition, 0);
        await Expect.Eventually("the server has accepted it", async () => (await cluster.StoredAsync("t")).Length == 1);

        await cluster.RunAsync("stop 0");
        await open;
        await cluster.RunAsync("resume 0");
        await cluster.RunAsync("move t * 0");
        await SendAsync(client, partition, 1);

        Assert.Equal([0, 1], await ServerKit.PollAsync(client, IggyConsumer.Group("g"), PollingStrategy.First, 10, partition));
        Assert.Equal((1, 1), (await cluster.AnswersAsync(Login, 0), await cluster.AnswersAsync(604, 0)));
    }

    [IndependentServerFact]
    public async Task After_its_session_has_expired_the_client_logs_in_and_joins_its_groups_again()
    {
        var cluster = _cluster = await ImitatedCluster.StartAsync("--lease", "2");
        var client = _client = new IggyClient(cluster.Options with { HeartbeatInterval = Timeout.InfiniteTimeSpan });
        await CreateAsync(client);
        await SendAsync(client, 0, 0);
        await client.CreateGroupAsync("s", "t", "g");
        await client.JoinGroupAsync("s", "t", "g");
        await Expect.Eventually("the session has expired", async () => await cluster.SessionsAsync() == 0);

        await client.GetStreamsAsync();

        Assert.Equal([0], await ServerKit.PollAsync(client, IggyConsumer.Group("g"), PollingStrategy.First, 10, 0));
        Assert.Equal(2, await cluster.AnswersAsync(604, 0));
    }

    [IndependentServerFact]
    public async Task A_client_that_is_closed_logs_out()
    {
        var (cluster, client) = await StartAsync();

        await client.DisposeAsync();

        await Expect.Eventually("the logout is answered", async () => await cluster.AnswersAsync(39, 0) == 1);
    }

    [IndependentServerFact]
    public async Task A_frozen_first_server_does_not_keep_the_client_from_the_others()
    {
        var cluster = _cluster = await ImitatedCluster.StartAsync("--election", "0");
        await cluster.RunAsync("freeze 0");
        var client = _client = new IggyClient(cluster.Options with { OtherServers = [$"localhost:{cluster.Port + 1}"], ConnectTimeout = TimeSpan.FromHours(1) });

        await CreateAsync(client);

        Assert.Equal($"localhost:{cluster.Port + 1}", client.Address);
    }

    [IndependentServerFact]
    public async Task The_ends_of_partitions_come_from_their_primaries()
    {
        var (_, client) = await StartAsync("--lag", "600");
        await Task.WhenAll(SendAsync(client, 0, 0), SendAsync(client, 1, 0), SendAsync(client, 2, 0), SendAsync(client, 2, 1));

        var listed = await client.GetTopicAsync("s", "t");
        var exact = await client.GetTopicFromPrimariesAsync("s", "t", null, CancellationToken.None);

        Assert.Equal([1ul, 0ul, 1ul], listed!.Partitions.Select(static partition => partition.Messages));
        Assert.Equal([(0ul, 1ul), (0ul, 1ul), (1ul, 2ul)], exact!.Partitions.Select(static partition => (partition.CurrentOffset, partition.Messages)));
    }

    [IndependentServerFact]
    public async Task A_missing_topic_is_believed_only_from_the_leader()
    {
        var (cluster, client) = await StartAsync();
        await SendAsync(client, 1, 0);
        await client.StoreOffsetAsync(_reader, "s", "t", 1, 0);
        await cluster.RunAsync("fail 120 2010");

        Assert.NotNull(await client.GetOffsetAsync(_reader, "s", "t", 1));
        Assert.Null(await client.GetOffsetAsync(_reader, "s", "missing", 1));
    }

    private static string[] Texts(int count) => [.. Enumerable.Range(0, count).Select(static number => $"{number}")];

    private static async Task SendAsync(IggyClient client, uint partition, int number) => await client.SendAsync("s", "t", Partitioning.To(partition), ServerKit.Message(number));

    private static async Task CreateAsync(IggyClient client)
    {
        await client.CreateStreamAsync("s");
        await client.CreateTopicAsync("s", "t", 3);
    }

    /// <summary>Starts a cluster with the topic "t", whose partition n has server n as its primary.</summary>
    private async Task<(ImitatedCluster Cluster, IggyClient Client)> StartAsync(params string[] settings)
    {
        _cluster = await ImitatedCluster.StartAsync(["--change", "0.05", .. settings]);
        _client = new IggyClient(_cluster.Options);
        await CreateAsync(_client);
        return (_cluster, _client);
    }
}
