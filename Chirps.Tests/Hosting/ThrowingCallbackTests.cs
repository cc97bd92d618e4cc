using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Chirps.Consensus;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Chirps.Node.Raft;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>User code that throws ends no thread of a node, and not the process.</summary>
public sealed class ThrowingCallbackTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly ConcurrentQueue<int> _handled = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.HandlerFailed, LogEvent.CallbackFailed)]
    public async Task A_cancellation_callback_may_throw_when_a_handler_times_out_and_so_may_OnError()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var options = new SubscribeOptions { Timeout = TimeSpan.FromMilliseconds(20), OnError = static (_, _) => throw new FormatException() };
        using var subscription = mesh.Subscribe<int>("jobs", (job, _, token) => HangAsync(job, token), options);

        await mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Control, "jobs");
        await mesh.SendToAsync(mesh.Self.Id, 2, MessageProfile.Control, "jobs");

        await MeshFixture.Eventually("both messages are handled", () => _handled.Count == 2);
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed, LogEvent.CallbackFailed)] // the first one if the deadline passes before the handler registers its callback
    public async Task A_cancellation_callback_may_throw_when_a_request_times_out()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        using var responder = mesh.Respond<int, int>("jobs", async (job, _, token) =>
        {
            await (job == 0 ? default : HangAsync(job, token));
            return job;
        });

        await MeshFixture.Eventually("a request times out in its handler", async () =>
        {
            await Assert.ThrowsAsync<MeshRequestException>(() => mesh.RequestAsync<int, int>(mesh.Self.Id, 1, "jobs", TimeSpan.FromMilliseconds(200)));
            return !_handled.IsEmpty;
        });

        Assert.Equal(0, await mesh.RequestAsync<int, int>(mesh.Self.Id, 0, "jobs", MeshFixture.WaitTimeout));
    }

    [Fact]
    [Trait("Group", "waits")]
    [Expects(LogEvent.CallbackFailed)]
    public async Task A_host_leaves_the_mesh_although_a_cancellation_callback_of_its_consumer_throws()
    {
        var other = (await _hosts.StartAsync("a"))[0];
        var host = await _hosts.StartHostAsync("b");
        var mesh = host.Services.GetRequiredService<IMesh>();
        _ = mesh.Consume<int>("jobs", "workers", (job, _, token) => HangAsync(job, token));
        await mesh.PublishAsync("jobs", 1);
        await MeshFixture.Eventually("the handler runs", () => !_handled.IsEmpty);

        await host.StopAsync();

        await MeshFixture.Eventually("b has left", () => other.Members.Any(static member => member.State == MemberState.Left));
    }

    [Theory]
    [InlineData("leader")]
    [InlineData("shard")]
    [InlineData("schedule")]
    [Trait("Group", "waits")]
    [Expects(LogEvent.CallbackFailed)]
    public async Task A_cancellation_callback_of_work_under_a_lease_does_not_throw_into_the_code_that_cancels(string kind)
    {
        var host = await _hosts.StartHostAsync("a", static services => services.AddChirpsConsensus(static consensus => consensus.Voters = ["a"]));
        var leases = host.Services.GetRequiredService<ILeases>().WithLeaseTime(TimeSpan.FromMinutes(1));
        var hanging = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stop = new CancellationTokenSource();
        var running = kind switch
        {
            "leader" => leases.LeadAsync("job", (_, token) => WorkAsync(token), stop.Token),
            "shard" => leases.ShareAsync("job", 1, (_, _, token) => WorkAsync(token), stop.Token),
            _ => leases.ScheduleAsync("job", "* * * * * *", (_, token) => WorkAsync(token), stop.Token),
        };
        await hanging.Task.WaitAsync(MeshFixture.WaitTimeout);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running.WaitAsync(MeshFixture.WaitTimeout));

        Task WorkAsync(CancellationToken token)
        {
            var work = HangAsync(1, token).AsTask();
            hanging.TrySetResult();
            return work;
        }
    }

    [Fact]
    [Expects(LogEvent.MessageUnreadable)]
    public async Task A_serializer_that_throws_loses_one_message()
    {
        var host = await _hosts.StartHostAsync("a", static services => services.AddKeyedSingleton<IMeshSerializer>("jobs", new OddSerializer()));
        var mesh = host.Services.GetRequiredService<IMesh>();
        using var subscription = mesh.Subscribe<int>("jobs", (job, _, _) => Handle(job));

        await mesh.SendToAsync(mesh.Self.Id, 2, MessageProfile.Control, "jobs");
        await mesh.SendToAsync(mesh.Self.Id, 3, MessageProfile.Control, "jobs");

        await MeshFixture.Eventually("a message is handled", () => !_handled.IsEmpty);
        Assert.Equal([3], _handled);
    }

    [Fact]
    public async Task A_meter_listener_that_throws_stops_neither_probes_nor_messages()
    {
        var factories = new ConcurrentDictionary<object, bool>();
        var measured = new ConcurrentDictionary<string, bool>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Meter.Scope is { } scope && factories.ContainsKey(scope))
                {
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<double>((instrument, _, _, _) =>
        {
            measured[instrument.Name] = true;
            throw new FormatException();
        });
        var host = await _hosts.StartHostAsync("a");
        var meshes = await _hosts.StartAsync("b");
        factories[host.Services.GetRequiredService<IMeterFactory>()] = true;
        listener.Start();

        await MeshFixture.Eventually("the loop has measured a probe", () => measured.ContainsKey("chirps.ping.duration"));

        await ExchangeAsync(meshes[0], meshes[1]);
        await ExchangeAsync(meshes[1], meshes[0]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_activity_listener_that_throws_loses_no_message(bool atStart)
    {
        // Listeners see the activities of all tests, so this one throws only for its own trace.
        using var trace = new Activity("test").Start();
        var thrown = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == ChirpsTelemetry.SourceName,
            Sample = (ref options) => options.Parent.TraceId == trace.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStarted = activity => ThrowIf(atStart, activity),
            ActivityStopped = activity => ThrowIf(!atStart, activity),
        };
        ActivitySource.AddActivityListener(listener);
        var meshes = await _hosts.StartAsync("a", "b");
        using var consumer = meshes[0].Consume<int>("work", "workers", (job, _, _) => Handle(job));

        await ExchangeAsync(meshes[0], meshes[1]);
        await meshes[0].PublishAsync("work", 7);

        await MeshFixture.Eventually("the durable message is handled", () => _handled.Contains(7));
        Assert.NotEqual(0, thrown);

        void ThrowIf(bool condition, Activity activity)
        {
            if (condition && activity.TraceId == trace.TraceId)
            {
                Interlocked.Increment(ref thrown);
                throw new FormatException();
            }
        }
    }

    [Fact]
    public async Task Nodes_whose_logger_always_throws_exchange_messages_and_leave()
    {
        await using var mesh = new MeshFixture(new BrokenLogger());
        var first = await mesh.StartAsync(mesh.Options("a"), new IggyBackendFactory(mesh.Loggers, TimeProvider.System));
        var second = await mesh.StartAsync(mesh.Options("b", first.Membership.Self.Address.ToString()));
        await MeshFixture.Eventually("b has joined", () => second.Membership.Count(MemberStatus.Alive) == 2);
        using var subscription = first.Subscribe("t");

        await second.SendAsync(MemberId.Parse("a"), new byte[1], Profile.Control, "t");
        await first.SendAsync(MemberId.Parse("a"), new byte[1], Profile.Durable, "t");
        await second.LeaveAsync();

        await MeshFixture.Eventually("both messages and the leave have arrived", () => subscription.Received == 2 && first.Membership.Count(MemberStatus.Left) == 1);
    }

    [Fact]
    [Expects(LogEvent.RaftCallbackFailed)]
    public async Task A_consensus_group_keeps_its_messages_when_its_callback_throws()
    {
        await using var mesh = new MeshFixture();
        var node = await mesh.StartAsync(mesh.Options("a"));
        await using var transport = new RaftTransport(node, logger: mesh.Loggers.CreateLogger<RaftTransport>());
        using var group = transport.Open(1, new RaftGroupOptions { Arrived = static _ => throw new FormatException() });

        for (byte number = 0; number < 2; number++)
        {
            group.Send(transport.Self, [number]);

            await MeshFixture.Eventually("the message has arrived", () => group.TryReceive(out var delivery) && delivery.Message.Span[0] == number);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_exception_of_a_cancellation_callback_is_logged(bool isConsumer)
    {
        using var log = new WarningLog();
        var mesh = (await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(log))).Services.GetRequiredService<IMesh>();
        using var consumer = mesh.Consume<int>("jobs", "workers", (job, _, token) => HangAsync(job, token));
        using var subscriber = mesh.Subscribe<int>("news", (job, _, token) => HangAsync(job, token));
        await (isConsumer ? mesh.PublishAsync("jobs", 1) : mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Control, "news"));
        await MeshFixture.Eventually("the handler runs", () => !_handled.IsEmpty);

        (isConsumer ? consumer : subscriber).Dispose();

        await MeshFixture.Eventually("it is logged", () => log.Count(LogEvent.CallbackFailed) == 1);
    }

    private static async Task ExchangeAsync(IMesh from, IMesh to)
    {
        var topic = $"echo-{to.Self.Id}";
        var received = 0;
        using var subscription = to.Subscribe<int>(topic, (_, _, _) =>
        {
            Interlocked.Increment(ref received);
            return default;
        });
        using var responder = to.Respond<int, int>(topic, static (number, _, _) => ValueTask.FromResult(number));
        for (var number = 1; number <= 2; number++)
        {
            Assert.Equal(SendOutcome.Delivered, (await from.SendToAsync(to.Self.Id, number, MessageProfile.Control, topic)).Outcome);
            Assert.Equal(number, await from.RequestAsync<int, int>(to.Self.Id, number, topic, MeshFixture.WaitTimeout));
        }

        await MeshFixture.Eventually("both messages are handled", () => Volatile.Read(ref received) == 2);
    }

    private ValueTask Handle(int job)
    {
        _handled.Enqueue(job);
        return default;
    }

    /// <summary>Waits until the token is canceled, with a callback that throws.</summary>
    private async ValueTask HangAsync(int job, CancellationToken token)
    {
        var canceled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            _ = token.Register(() =>
            {
                canceled.SetCanceled(token);
                throw new FormatException();
            });
        }
        finally
        {
            // If a timeout has already passed, the callback throws from Register.
            _handled.Enqueue(job);
        }

        await canceled.Task;
    }

    private sealed class OddSerializer : IMeshSerializer
    {
        public void Write<T>(T value, IBufferWriter<byte> output) => output.Write([(byte)(int)(object)value!]);

        public T Read<T>(ReadOnlySpan<byte> bytes) => bytes[0] % 2 == 1 ? (T)(object)(int)bytes[0] : throw new FormatException();
    }
}
