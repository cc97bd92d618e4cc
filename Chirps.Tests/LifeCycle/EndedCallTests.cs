using System.Collections.Concurrent;
using Chirps.Consensus;
using Chirps.Node;
using Chirps.Tests.Consensus;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Chirps.Tests.LifeCycle.PublicCalls;

namespace Chirps.Tests.LifeCycle;

/// <summary>Calls whose token is canceled, or whose node has stopped or left. The other node is the voter, and hosts the durable server.</summary>
public sealed class EndedCallTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private IHost _host = null!;
    private IMesh _mesh = null!;
    private IMesh _other = null!;
    private Call[] _calls = [];

    public enum Ending
    {
        Stop,
        Dispose,
        Leave,
    }

    public async Task InitializeAsync()
    {
        _other = (await _hosts.StartHostAsync("a", AddConsensus)).Services.GetRequiredService<IMesh>();
        _host = await _hosts.StartHostAsync("b", AddConsensus, static options => options.Backends.Iggy.Host = false);
        await _hosts.StartAsync();
        (_mesh, _calls) = (Get<IMesh>(), Of(_host, _other.Self.Id));

        static void AddConsensus(IServiceCollection services) => services.AddChirpsConsensus(static options => (options.Voters, options.LeaseTime) = (["a"], TimeSpan.FromSeconds(1)));
    }

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public void The_table_has_every_method_that_takes_a_token()
    {
        var methods = new[] { typeof(IMesh), typeof(ILeases), typeof(IAgreedValues), typeof(IOwners) }.SelectMany(static type => type.GetMethods())
            .Where(static method => method.GetParameters().Any(static parameter => parameter.ParameterType == typeof(CancellationToken)));

        Assert.Empty(methods.Select(static method => $"{method.DeclaringType!.Name}.{method.Name}").Except(_calls.Select(static call => call.Method.Split(' ')[0])));
    }

    [Fact]
    public async Task A_call_with_a_canceled_token_throws_and_changes_nothing()
    {
        await _mesh.SetStateAsync(Name, 0);
        await PublishAsync(0);
        using var received = Get<IMeshNode>().Subscribe(Name);

        await AssertResultsAsync(_calls.Select(static call => (call.Method, call.Start(new CancellationToken(canceled: true)), Canceled)));

        await _mesh.SetStateAsync("later", 0);
        await PublishAsync(0);
        await _mesh.SendToAsync(_mesh.Self.Id, 0, MessageProfile.Durable, Name);
        using var first = await received.Messages.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal("0"u8.ToArray(), first.Payload.ToArray());
        Assert.Equal(0, await _mesh.ReplayAsync<int>(Name).Select(static message => message.Value).SumAsync());
        Assert.True(_mesh.TryGetState<int>(_mesh.Self.Id, Name, out _));
        Assert.False(_mesh.TryGetState<int>(_mesh.Self.Id, "new", out _));
    }

    [Theory]
    [InlineData(Ending.Stop)]
    [InlineData(Ending.Dispose)]
    [InlineData(Ending.Leave)]
    public async Task No_call_waits_for_a_node_that_has_ended(Ending ending)
    {
        await PublishAsync(0);
        var (leases, values) = (Get<ILeases>().WithLeaseTime(ConsensusMesh.LongLease), Get<IAgreedValues>());
        var lease = await leases.AcquireAsync("held");
        var releasing = ReleaseWhenLostAsync(lease);
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var responder = _other.Respond<int, int>("slow", async (_, _, token) =>
        {
            asked.SetResult();
            await Task.Delay(Timeout.Infinite, token);
            return 0;
        });
        List<(string, Task, string)> open =
        [
            ("open request", _mesh.RequestAsync<int, int>(_other.Self.Id, 0, "slow", TimeSpan.FromHours(1)), OwnStop),
            ("open acquire", leases.AcquireAsync("held"), Canceled),
        ];
        if (ending != Ending.Leave)
        {
            open.Add(("open lease watch", await FollowAsync(leases.WatchAsync(Name)), Canceled));
            open.Add(("open value watch", await FollowAsync(values.WatchAsync(Name)), Canceled));
            open.Add(("open replay", await FollowAsync(_mesh.ReplayAsync<int>(Name, new ReplayOptions { Follow = true })), OwnStop));
        }

        await asked.Task.WaitAsync(MeshFixture.WaitTimeout);
        await EndAsync(ending);
        await releasing.WaitAsync(MeshFixture.WaitTimeout);

        var later = _calls.Select(call => (Call: call, Expected: ending == Ending.Leave ? call.AfterLeave : call.AfterStop)).Where(static row => row.Expected is not null);
        await AssertResultsAsync([.. open, .. later.Select(static row => (row.Call.Method, row.Call.Start(CancellationToken.None), row.Expected!))]);
    }

    [Theory]
    [InlineData(Ending.Stop)]
    [InlineData(Ending.Dispose)]
    public async Task A_stopped_node_accepts_no_handler(Ending ending)
    {
        await EndAsync(ending);

        Assert.Throws<ObjectDisposedException>(() => _mesh.Subscribe<int>(Name, static (_, _, _) => default));
        Assert.Throws<ObjectDisposedException>(() => _mesh.SubscribeMatching<int>("x.*", static (_, _, _) => default));
        Assert.Throws<ObjectDisposedException>(() => _mesh.Consume<int>(Name, Name, static (_, _, _) => default));
        Assert.Throws<ObjectDisposedException>(() => _mesh.Respond<int, int>(Name, static (_, _, _) => default));
        Assert.Throws<ObjectDisposedException>(() => _mesh.AcceptStreams(Name, static (_, _) => Task.CompletedTask));
    }

    [Theory]
    [InlineData(Ending.Stop)]
    [InlineData(Ending.Dispose)]
    public async Task Leaders_shards_schedules_and_watches_of_a_node_that_has_left_end_only_with_its_host(Ending ending)
    {
        await PublishAsync(0);
        Task[] watches = [await FollowAsync(Get<ILeases>().WatchAsync(Name)), await FollowAsync(Get<IAgreedValues>().WatchAsync(Name))];
        await EndAsync(Ending.Leave);

        var open = _calls.Where(static call => call.Method is "ILeases.LeadAsync" or "ILeases.ShareAsync" or "ILeases.ScheduleAsync")
            .Select(static call => (call.Method, Running: call.Start(CancellationToken.None), Expected: Canceled)).ToList();
        open.AddRange(watches.Select(static watch => ("open watch", watch, Canceled)));
        await PublishAsync(0);

        Assert.Equal([false, false, false, false, false], open.Select(static call => call.Running.IsCompleted));
        await EndAsync(ending);
        await AssertResultsAsync(open);
    }

    [Fact]
    public async Task A_message_whose_handler_fails_because_its_node_has_left_goes_to_the_next_member()
    {
        var (left, taken) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new ConcurrentQueue<int>());
        await PublishAsync(7);
        using var leaving = _mesh.Consume<int>(Name, Name, async (_, _, token) =>
        {
            await _mesh.LeaveAsync(token);
            left.TrySetResult();
            await Get<IAgreedValues>().ReadAsync(Name, token);
        }, new ConsumeOptions { Retry = new RetryOptions { AttemptsMax = 1 } });
        await left.Task.WaitAsync(MeshFixture.WaitTimeout);

        using var staying = _other.Consume<int>(Name, Name, (value, _, _) =>
        {
            taken.Enqueue(value);
            return default;
        });

        await MeshFixture.Eventually("the other member has the message", () => taken.Contains(7));
    }

    [Fact]
    public async Task A_consumer_can_leave_the_mesh_from_its_handler_and_the_others_take_its_partitions()
    {
        var (left, taken) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new ConcurrentDictionary<int, bool>());
        await PublishAsync(0);
        using var leaving = _mesh.Consume<int>(Name, Name, async (_, _, token) =>
        {
            await _mesh.LeaveAsync(token);
            left.TrySetResult();
        });
        await left.Task.WaitAsync(MeshFixture.WaitTimeout);
        await Task.WhenAll(Enumerable.Range(1, 20).Select(PublishAsync));

        using var staying = _other.Consume<int>(Name, Name, (value, _, _) =>
        {
            taken[value] = true;
            return default;
        });

        await MeshFixture.Eventually("the other node has handled the rest", () => Enumerable.Range(1, 20).All(taken.ContainsKey));
    }

    [Fact]
    public async Task A_canceled_write_of_a_key_value_does_not_read_its_buffer_later()
    {
        var (bytes, resume) = (new byte[] { 1 }, new TaskCompletionSource());
        Assert.True(Get<MeshNode>().Loop.TryPost((_, _) => resume.Task.Wait(MeshFixture.WaitTimeout)));
        using var cancel = new CancellationTokenSource();
        var writes = Task.WhenAll(_mesh.SetStateAsync("bytes", bytes, null, cancel.Token), _mesh.SetStateAsync("typed", 1, null, cancel.Token));
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writes);

        bytes[0] = 2;
        var next = _mesh.SetStateAsync("next", 2);
        resume.SetResult();
        await next;

        Assert.True(_mesh.TryGetState<byte[]>(_mesh.Self.Id, "bytes", out var stored));
        Assert.True(_mesh.TryGetState<int>(_mesh.Self.Id, "typed", out var typed));
        Assert.Equal((1, 1), ((int)stored[0], typed));
    }

    [Fact]
    public async Task A_canceled_enumeration_yields_no_waiting_item()
    {
        await _mesh.PublishAsync(Name, 0, new SendOptions { OrderingKey = Name });
        await _mesh.PublishAsync(Name, 1, new SendOptions { OrderingKey = Name });
        using var here = _mesh.Respond<int, int>(Name, static (_, _, _) => default);
        using var there = _other.Respond<int, int>(Name, static (_, _, _) => default);

        await AssertResultsAsync(
        [
            ("messages", CancelAfterFirstAsync(_mesh.SubscribeAsync<int>("queued"), number => _mesh.SendToAsync(_mesh.Self.Id, number, MessageProfile.Control, "queued").AsTask()), Canceled),
            ("changes", CancelAfterFirstAsync(_mesh.WatchStateAsync(Name), number => _mesh.SetStateAsync(Name, number)), Canceled),
            ("key-values", CancelAfterFirstAsync(_mesh.WatchStateAsync("", withCurrent: true)), Canceled),
            ("members", CancelAfterFirstAsync(_mesh.WatchMembershipAsync(withCurrent: true)), Canceled),
            ("replay", CancelAfterFirstAsync(_mesh.ReplayAsync<int>(Name)), Canceled),
            ("answers", CancelAfterFirstAsync(_mesh.RequestAllAsync<int, int>(Name, 0)), Canceled),
        ]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_stream_that_is_disposed_with_an_unfinished_write_does_not_end_cleanly(bool isCanceled)
    {
        var accepted = new TaskCompletionSource<MeshStream>(TaskCreationOptions.RunContinuationsAsynchronously);
        var read = new TaskCompletionSource();
        using var accepting = _other.AcceptStreams(Name, (stream, _) =>
        {
            accepted.SetResult(stream);
            return read.Task;
        });
        var writer = await _mesh.OpenStreamAsync(_other.Self.Id, Name);
        using var cancel = new CancellationTokenSource();
        var writing = writer.WriteAsync(new byte[32 << 20], cancel.Token).AsTask();
        if (isCanceled)
        {
            await cancel.CancelAsync();
            Assert.Equal(Canceled, await ResultAsync(writing));
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writer.WriteAsync(Array.Empty<byte>(), cancel.Token).AsTask());
        }

        await writer.DisposeAsync();

        var reader = await accepted.Task;
        await Assert.ThrowsAsync<MeshStreamException>(() => reader.CopyToAsync(Stream.Null));
        Assert.Equal(isCanceled ? Canceled : "This node has closed the stream 'x' to a.", await ResultAsync(writing));
        Assert.False(writer.CanRead || writer.CanWrite);
        await AssertResultsAsync(Enumerable.Range(0, 2).Select(_ => ("read", (Task)writer.ReadAsync(new byte[1]).AsTask(), Disposed)));
        read.SetResult();
    }

    [Fact]
    public async Task A_second_disposal_waits_until_the_first_has_released_the_data_directory()
    {
        var (node, resume, held) = (Get<MeshNode>(), new TaskCompletionSource(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Assert.True(node.Loop.TryPost((_, _) =>
        {
            held.SetResult();
            resume.Task.Wait(MeshFixture.WaitTimeout);
        }));
        await held.Task;
        var first = Task.Run(() => node.DisposeAsync().AsTask());
        await MeshFixture.Eventually("the node stops", () => !node.Loop.TryPost(static (_, _) => { }));

        var second = node.DisposeAsync().AsTask();
        var hasReturnedEarly = second.IsCompleted;
        resume.SetResult();
        await Task.WhenAll(first, second);

        Assert.False(hasReturnedEarly);
    }

    private static async Task AssertResultsAsync(IEnumerable<(string Method, Task Call, string Expected)> rows)
    {
        var results = await Task.WhenAll(rows.Select(static async row => (row.Method, row.Expected, Actual: await ResultAsync(row.Call))));
        var wrong = results.Where(static row => row.Actual != row.Expected).Select(static row => $"{row.Method}: {row.Actual}").ToArray();
        Assert.True(wrong.Length == 0, string.Join("; ", wrong));
    }

    private static async Task CancelAfterFirstAsync<T>(IAsyncEnumerable<T> items, Func<int, Task>? add = null)
    {
        using var cancel = new CancellationTokenSource();
        await using var reading = items.GetAsyncEnumerator(cancel.Token);
        var first = reading.MoveNextAsync();
        for (var number = 0; add is not null && number < 3; number++)
        {
            await add(number);
        }

        Assert.True(await first);
        await cancel.CancelAsync();
        await reading.MoveNextAsync();
    }

    /// <summary>Reads the first item, and returns the wait for the second one.</summary>
    private static async Task<Task> FollowAsync<T>(IAsyncEnumerable<T> items)
    {
        var reading = items.GetAsyncEnumerator();
        Assert.True(await reading.MoveNextAsync());
        return reading.MoveNextAsync().AsTask();
    }

    private static async Task ReleaseWhenLostAsync(Lease lease)
    {
        await Task.Delay(Timeout.Infinite, lease.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await lease.DisposeAsync();
    }

    private T Get<T>()
        where T : notnull => _host.Services.GetRequiredService<T>();

    private async Task PublishAsync(int value) => Assert.Equal(SendOutcome.Persisted, (await _mesh.PublishAsync(Name, value)).Outcome);

    private Task EndAsync(Ending ending) => ending switch
    {
        Ending.Stop => _host.StopAsync(),
        Ending.Dispose => ((IAsyncDisposable)_host).DisposeAsync().AsTask(),
        _ => _mesh.LeaveAsync(),
    };
}
