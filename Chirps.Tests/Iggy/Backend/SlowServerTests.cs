using Chirps.Channels.Groups.Protocol;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>A server that is connected, but does not take messages.</summary>
public sealed class SlowServerTests : IAsyncLifetime, IDisposable
{
    private readonly DurableMesh _mesh = new();
    private readonly ManualResetEventSlim _answers = new();
    private readonly TaskCompletionSource _isHeld = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ServerKit _server = null!;
    private FaultyServer _proxy = null!;

    public async Task InitializeAsync()
    {
        _server = await ServerKit.StartAsync();
        _proxy = new FaultyServer(_server);
    }

    public async Task DisposeAsync()
    {
        _answers.Set();
        await _mesh.DisposeAsync();
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
    }

    public void Dispose() => _answers.Dispose();

    [Fact]
    public async Task Messages_that_wait_for_it_when_the_node_stops_are_queued()
    {
        var node = await StartAsync();
        Assert.Equal(Outcome.Persisted, (await PublishAsync(node)).Outcome);
        HoldSends();
        var sent = PublishAsync(node);
        await _isHeld.Task.WaitAsync(MeshFixture.WaitTimeout);
        var waiting = Enumerable.Range(0, 100).Select(_ => PublishAsync(node)).ToArray();

        await node.DisposeAsync();

        Assert.Equal(Outcome.Unknown, (await sent).Outcome);
        Assert.All(await Task.WhenAll(waiting), static receipt => Assert.Equal(Outcome.Queued, receipt.Outcome));
        var late = await PublishAsync(node);
        Assert.Equal((Outcome.Rejected, FailureReason.Stopping), (late.Outcome, late.Reason));
    }

    [Fact]
    public async Task A_queued_message_does_not_wake_the_readers_that_wait_for_another_connection()
    {
        var node = await StartAsync();
        _proxy.Rule = static (command, _) => command == IggyCommand.SendMessages ? IggyStatus.TransientNotAccepted : IggyStatus.Ok;
        await PublishAsync(node);
        var reconnected = _mesh.Backend(node).Reading.ServerChanged;

        Assert.Equal(Outcome.Queued, (await PublishAsync(node)).Outcome);

        Assert.False(reconnected.IsCompleted);
    }

    [Fact]
    public async Task Unanswered_claims_are_reported_after_the_same_time_as_other_unanswered_requests()
    {
        await using var client = new IggyClient(IggyClientOptions.FromUrl(_proxy.Url));
        await client.ConnectAsync();
        var time = new FakeTimeProvider();
        var reading = ServerSource.ServicesOf(new ChannelServer(client, "s"), time);
        var (member, start) = (new LocalMember("orders", "billing", "a/1"), time.GetTimestamp());
        _proxy.Rule = (_, _) => Hold();

        var session = reading.Join(member);

        await MeshFixture.Eventually("it is reported", () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(250));
            return reading.Health.Count > 0;
        });
        Assert.InRange(time.GetElapsedTime(start), TimeSpan.FromSeconds(10), TimeSpan.MaxValue);
        Assert.EndsWith("cannot be renewed: the server does not answer in time", reading.Health.Text, StringComparison.Ordinal);
        session.Change(() => member.IsLeaving = true);
    }

    [Fact]
    public async Task The_time_that_a_new_member_needs_to_load_the_claims_does_not_count_as_silence_of_the_server()
    {
        await using var client = new IggyClient(IggyClientOptions.FromUrl(_proxy.Url));
        await client.ConnectAsync();
        var time = new FakeTimeProvider();
        var reading = ServerSource.ServicesOf(new ChannelServer(client, "s"), time);
        var member = new LocalMember("orders", "billing", "a/1");
        _proxy.Rule = (command, _) =>
        {
            if (command == IggyCommand.PollMessages)
            {
                time.Advance(TimeSpan.FromSeconds(8));
                HoldSends();
            }

            return IggyStatus.Ok;
        };

        var session = reading.Join(member);

        await _isHeld.Task.WaitAsync(MeshFixture.WaitTimeout);
        var claimedAt = time.GetTimestamp();
        await MeshFixture.Eventually("the unanswered claim is reported", () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(250));
            return reading.Health.Count > 0;
        });
        Assert.InRange(time.GetElapsedTime(claimedAt), TimeSpan.FromSeconds(10), TimeSpan.MaxValue);
        session.Change(() => member.IsLeaving = true);
    }

    private async Task<MeshNode> StartAsync()
    {
        var options = _mesh.Options("a");
        (options.Backends.Iggy.Url, options.Backends.Iggy.SendTimeout) = (_proxy.Url, MeshFixture.WaitTimeout);
        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        return node;
    }

    private Task<ChannelReceipt> PublishAsync(MeshNode node) => _mesh.Channels(node).PublishAsync("orders", "x"u8.ToArray()).AsTask();

    private void HoldSends() => _proxy.Rule = (command, _) => command == IggyCommand.SendMessages ? Hold() : IggyStatus.Ok;

    private IggyStatus Hold()
    {
        _isHeld.TrySetResult();
        _answers.Wait();
        return IggyStatus.Ok;
    }
}
