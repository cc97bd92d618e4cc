using System.Collections.Concurrent;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Node;
using Chirps.Silo.Commands;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Tests.Postgres;

/// <summary>Nodes and commands with PostgreSQL as their store.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresNodeTests(SharedServer shared) : IAsyncLifetime
{
    private static readonly CancellationToken _none = CancellationToken.None;

    private readonly MeshHosts _hosts = new();
    private readonly string _schema = SharedServer.NewName();
    private readonly ConcurrentQueue<string> _received = new();
    private PostgresServer _server = null!;

    private string Url => $"postgres://postgres@{_server.Host}/postgres";

    public async Task InitializeAsync()
    {
        _server = await shared.GetAsync();
        _hosts.Postgres = options => (options.ConnectionString, options.Schema) = (Url, _schema);
    }

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Durable_sends_and_broadcasts_wait_for_their_subscriber_and_no_node_hosts_a_store()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        Assert.Equal(SendOutcome.Persisted, (await meshes[0].SendToAsync(meshes[1].Self.Id, "to b", MessageProfile.Durable, "t")).Outcome);
        await meshes[0].BroadcastAsync("to all", MessageProfile.Durable, "t");

        await using var subscription = meshes[1].Subscribe<string>("t", (text, _, _) => Receive(text));
        await MeshFixture.Eventually("both have arrived", () => _received.Count == 2);
        await meshes[0].SendToAsync(meshes[1].Self.Id, "later", MessageProfile.Durable, "t");

        await MeshFixture.Eventually("the third has arrived", () => _received.Count == 3);
        Assert.Equal(["later", "to all", "to b"], _received.Order());
        Assert.False(Directory.Exists(Path.Combine(_hosts.DataDirectory, "iggy")));
    }

    [Fact]
    public async Task Generated_ids_begin_with_the_time_and_still_spread_messages_over_all_partitions()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        Assert.Equal(SendOutcome.Persisted, (await mesh.PublishAsync("orders", 0)).Outcome);

        var receipts = await Task.WhenAll(Enumerable.Range(1, 200).Select(async number => await mesh.PublishAsync("orders", number)));

        Assert.All(receipts, static receipt => Assert.Equal(7, receipt.MessageId.Version));
        Assert.Equal(4, await _server.ScalarAsync<long>($"select count(*) from {_schema}.ends where channel = 'orders' and next > 1"));
    }

    [Fact]
    public async Task A_silo_has_its_durable_streams_in_the_database()
    {
        var silo = _hosts.Build("a", HostKind.Silo);
        await silo.StartAsync();
        var client = silo.Services.GetRequiredService<IClusterClient>();
        var stream = client.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        await stream.SubscribeAsync((message, _) => Receive(System.Text.Encoding.UTF8.GetString(message.Payload.Span)).AsTask());

        await MeshFixture.Eventually("the subscriber gets a message", async () =>
            (await silo.Services.GetRequiredService<IMesh>().PublishAsync("orders", "x")).Outcome == SendOutcome.Persisted && !_received.IsEmpty);

        Assert.True(await _server.ScalarAsync<bool>($"select exists (select from {_schema}.ends where channel = 'orders' and next > 0)"));
        await silo.StopAsync();
    }

    [Fact]
    public async Task A_subscription_of_a_stream_needs_no_polls_to_learn_of_messages_in_idle_partitions()
    {
        var silo = _hosts.Build("a", HostKind.Silo);
        await silo.StartAsync();
        var (mesh, server) = (silo.Services.GetRequiredService<IMesh>(), silo.Services.GetRequiredService<Chirps.Grains.DurableStream.DurableStreamOptions>().Server);
        await MeshFixture.Eventually("the channel exists", async () => (await mesh.PublishAsync("orders", 0, new SendOptions(OrderingKey: "0"))).Outcome == SendOutcome.Persisted);
        await using var feed = new ChannelFeed(server, "orders", new ChannelStart(), new ChannelFeedOptions { PollInterval = TimeSpan.FromHours(1) });

        foreach (var number in Enumerable.Range(1, 20))
        {
            Assert.Equal($"{number - 1}", (await feed.TakeAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout)).Header.OrderingKey);
            await mesh.PublishAsync("orders", number, new SendOptions(OrderingKey: $"{number}"));
        }

        await silo.StopAsync();
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable)]
    public async Task The_publish_of_a_stream_outlasts_an_ended_session()
    {
        var role = SharedServer.NewName();
        await _server.ExecuteAsync($"create role {role} login superuser password 'first'");
        var silo = _hosts.Build("a", HostKind.Silo, configure: options => options.Backends.Postgres.ConnectionString = $"postgres://{role}:first@{_server.Host}/postgres");
        await silo.StartAsync();
        var stream = silo.Services.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        await stream.OnNextAsync(new DurableEntry("1"u8.ToArray()));
        await _server.ExecuteAsync($"select pg_terminate_backend(pid, 10000) from pg_stat_activity where usename = '{role}'");

        await stream.OnNextAsync(new DurableEntry("2"u8.ToArray()));

        Assert.Equal(2, await _server.ScalarAsync<int>($"select sum(next)::int from {_schema}.ends where channel = 'orders'"));
        await silo.StopAsync();
    }

    [Fact]
    [Expects(LogEvent.SettingsDiffer)]
    public async Task Members_with_different_stores_are_reported()
    {
        var first = await _hosts.StartHostAsync("a");

        await _hosts.StartHostAsync("b", configure: static options => options.Backends.Postgres.Schema = SharedServer.NewName());

        var node = first.Services.GetRequiredService<INodeContext>();
        await MeshFixture.Eventually("it is noticed", () => node.DifferingSettings.Any(static setting => setting is { Name: "The database of Backends:Postgres", Members: "b" }));
    }

    [Fact]
    public async Task The_check_says_what_a_role_lacks_and_passes_after_the_printed_SQL()
    {
        var role = SharedServer.NewName();
        await _server.ExecuteAsync($"create role {role} login password 'hunter2'");
        string[] check = ["postgres", "check", $"postgres://{role}:hunter2@{_server.Host}/postgres", "--schema", _schema];

        var before = await RunningSilo.TypeAsync(_none, check);
        await _server.ExecuteAsync((await RunningSilo.TypeAsync(_none, "postgres", "schema", "--schema", _schema, "--role", role)).Output);
        var after = await RunningSilo.TypeAsync(_none, check);
        await _server.ExecuteAsync($"revoke delete on {_schema}.pending from {role}");
        var revoked = await RunningSilo.TypeAsync(_none, check);

        Assert.Equal((ExitCode.Negative, ExitCode.Ok, ExitCode.Negative), (before.Code, after.Code, revoked.Code));
        Assert.Contains("the role may not create them", before.Output, StringComparison.Ordinal);
        Assert.Contains("none is synchronous", after.Output, StringComparison.Ordinal);
        Assert.Contains("the role lacks rights on pending", revoked.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_into_PostgreSQL_keeps_offsets_times_progress_and_marks_after_retention_and_a_copy_out_warns()
    {
        var other = SharedServer.NewName();
        await _server.ExecuteAsync($"create database {other}");
        var otherUrl = $"postgres://postgres@{_server.Host}/{other}";
        await using var source = await StoreKit.OpenAsync(StoreKit.SettingsOf(Url, _schema));
        await source.Store.EnsureAsync("expired", new ChannelLayout(1, TimeSpan.FromMicroseconds(1)), _none);
        await source.Store.AppendAsync("expired", 0, new[] { ServerKit.Message(0) }, default, _none);
        await source.Store.ConfigureAsync(StoreKit.Channel, TimeSpan.FromMicroseconds(1), _none);
        await source.AppendAsync(0, 5);
        await source.Store.TrimAsync(_none);
        await source.Store.ConfigureAsync(StoreKit.Channel, TimeSpan.MaxValue, _none);
        await source.AppendAsync(5, 3);
        await source.Store.StoreProgressAsync(StoreKit.Channel, 0, DurableChannels.GroupPrefix + "billing", 7, _none);
        await source.Store.RegisterAsync(StoreKit.Channel, new ReaderRecord(ReaderKind.Group, "billing"), _none);
        await source.Store.StoreProgressAsync("expired", 0, DurableChannels.GroupPrefix + "billing", 1, _none);
        var marks = Enumerable.Range(0, 6000).Select(static number => new HandledMark(new Guid(1 + (number / 3), 0, 0, new byte[8]), StoreKit.Channel, $"{number % 3}", DateTime.UtcNow.AddDays(1)));
        await source.Store.AddHandledAsync([.. marks], _none);

        var copied = await CopyAsync(Url, otherUrl);
        await source.AppendAsync(8, 1);
        await CopyAsync(Url, otherUrl);
        var back = await CopyAsync(otherUrl, Path.Combine(_hosts.DataDirectory, "store"));

        await using var target = new StoreKit(StoreKit.SettingsOf(otherUrl, _schema));
        Assert.Equal(["5", "6", "7", "8"], await target.AllAsync());
        Assert.Equal(await source.Store.MarkAtAsync(StoreKit.Channel, 0, 6, _none), await target.Store.MarkAtAsync(StoreKit.Channel, 0, 6, _none));
        Assert.Equal(7ul, await target.Store.LoadProgressAsync(StoreKit.Channel, 0, DurableChannels.GroupPrefix + "billing", _none));
        Assert.Equal(1ul, (await target.Store.DescribeAsync("expired", 0, _none))!.End);
        Assert.Equal(1ul, await target.Store.LoadProgressAsync("expired", 0, DurableChannels.GroupPrefix + "billing", _none));
        var first = await target.Store.ReadHandledAsync(Guid.Empty, _none);
        Assert.Equal(6000, first.Count + (await target.Store.ReadHandledAsync(first[^1].Id, _none)).Count);
        Assert.DoesNotContain("other offsets", copied.Error, StringComparison.Ordinal);
        Assert.Contains("orders: the messages have other offsets in the target", back.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_mesh_continues_in_PostgreSQL_where_it_has_stopped_in_the_embedded_store()
    {
        var postgres = _hosts.Postgres;
        _hosts.Postgres = null;
        var before = await _hosts.StartHostAsync("a");
        var mesh = before.Services.GetRequiredService<IMesh>();
        await using (mesh.Consume<string>("orders", "billing", (text, _, _) => Receive(text)))
        {
            await mesh.PublishAsync("orders", "handled", new SendOptions(OrderingKey: "k"));
            await MeshFixture.Eventually("it is handled", () => _received.Count == 1);
        }

        await mesh.PublishAsync("orders", "waiting", new SendOptions(OrderingKey: "k"));
        await _hosts.KillAsync(mesh);

        Assert.Equal(ExitCode.Ok, (await RunningSilo.TypeAsync(_none, "channels", "copy", "--from", Path.Combine(_hosts.DataDirectory, "iggy", "a"), "--to", Url, "--schema", _schema)).Code);
        _hosts.Postgres = postgres;
        var after = await _hosts.StartHostAsync("a", configure: static options => options.Mesh.Seeds.Nodes = []);

        await using var consumer = after.Services.GetRequiredService<IMesh>().Consume<string>("orders", "billing", (text, _, _) => Receive(text));
        await MeshFixture.Eventually("the rest is handled", () => _received.Contains("waiting"));
        Assert.Equal(["handled", "waiting"], _received);
    }

    [Fact]
    public async Task A_second_copy_applies_a_longer_retention_and_cleared_marks()
    {
        var (other, group) = (SharedServer.NewName(), new ReaderRecord(ReaderKind.Group, "billing"));
        await _server.ExecuteAsync($"create database {other}");
        var otherUrl = $"postgres://postgres@{_server.Host}/{other}";
        await using var source = await StoreKit.OpenAsync(StoreKit.SettingsOf(Url, _schema));
        await source.AppendAsync(0, 5);
        await source.Store.ConfigureAsync(StoreKit.Channel, TimeSpan.FromDays(1), _none);
        await source.Store.RegisterAsync(StoreKit.Channel, group, _none);
        await source.Store.StoreProgressAsync(StoreKit.Channel, 0, group.ProgressName, 5, _none);
        await source.Store.AddHandledAsync([new HandledMark(Guid.NewGuid(), StoreKit.Channel, group.Name, DateTime.UtcNow.AddDays(1))], _none);
        await CopyAsync(Url, otherUrl);

        await source.Store.ConfigureAsync(StoreKit.Channel, TimeSpan.FromDays(365), _none);
        await source.Store.StoreProgressAsync(StoreKit.Channel, 0, group.ProgressName, 0, _none);
        await source.Store.ClearHandledAsync(StoreKit.Channel, group.Name, _none);
        await CopyAsync(Url, otherUrl);

        await using var target = new StoreKit(StoreKit.SettingsOf(otherUrl, _schema));
        Assert.Equal(TimeSpan.FromDays(365), (await target.Store.DescribeAsync(StoreKit.Channel, ExactEnds.None, _none))!.Summary.Retention);
        Assert.Null(await target.Store.LoadProgressAsync(StoreKit.Channel, 0, group.ProgressName, _none));
        Assert.Empty(await target.Store.ReadHandledAsync(Guid.Empty, _none));
    }

    private ValueTask Receive(string text)
    {
        _received.Enqueue(text);
        return default;
    }

    private async Task<Typed> CopyAsync(string from, string to)
    {
        var result = await RunningSilo.TypeAsync(_none, "channels", "copy", "--from", from, "--to", to, "--schema", _schema, "--stream", "shop");
        Assert.True(result.Code == ExitCode.Ok, result.Error);
        return result;
    }
}
