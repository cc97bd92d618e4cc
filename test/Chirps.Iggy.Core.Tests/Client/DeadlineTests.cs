using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Client;

/// <summary>Calls that end before their response arrives, without affecting the connection.</summary>
public sealed class DeadlineTests
{
    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public async Task A_late_response_means_an_unknown_outcome_and_later_responses_reach_their_callers()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync(server.Options with { Time = _clock });
        await using var _ = client;
        var withShortTimeout = client.WithTimeout(TimeSpan.FromSeconds(1)).CreateStreamAsync("late").AsTask();
        var late = await peer.ReceiveAsync();
        var withLongTimeout = client.CreateStreamAsync("next").AsTask();
        var next = await peer.ReceiveAsync();

        _clock.Advance(TimeSpan.FromSeconds(2));
        var failure = await Assert.ThrowsAsync<IggyException>(() => withShortTimeout);
        await peer.AnswerAsync(late, IggyStatus.Ok, buffer => server.Dialect.Bodies.WriteStream(buffer, new StreamInfo(1, 0, 0, 0, 0, "late")));
        await peer.AnswerAsync(next, IggyStatus.Ok, buffer => server.Dialect.Bodies.WriteStream(buffer, new StreamInfo(2, 0, 0, 0, 0, "next")));

        Assert.Equal((IggyFailure.DeadlinePassed, true), (failure.Failure, failure.MayHaveTakenEffect));
        Assert.Equal("next", (await withLongTimeout).Name);
    }

    [Fact]
    public async Task A_canceled_call_ends_and_later_responses_reach_their_callers()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        using var cancel = new CancellationTokenSource();
        var cancelled = client.CreateStreamAsync("gone", cancel.Token).AsTask();
        var gone = await peer.ReceiveAsync();
        var other = client.PingAsync().AsTask();
        var ping = await peer.ReceiveAsync();

        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await peer.AnswerAsync(gone, IggyStatus.StreamNameExists);
        await peer.AnswerAsync(ping);

        await other;
    }

    [Fact]
    public async Task Without_a_server_a_call_ends_at_its_deadline_with_nothing_sent()
    {
        var server = new ScriptedServer();
        var options = server.Options with { Time = _clock };
        await server.DisposeAsync();
        await using var client = new IggyClient(options);
        var pinging = client.PingAsync().AsTask();

        _clock.Advance(options.RequestTimeout);

        var failure = await Assert.ThrowsAsync<IggyException>(() => pinging);
        Assert.Equal((IggyFailure.NotConnected, false), (failure.Failure, failure.MayHaveTakenEffect));
    }

    [Fact]
    public async Task The_client_disconnects_if_requests_are_outstanding_and_the_server_is_silent()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync(server.Options with { Time = _clock });
        await using var _ = client;
        var pinging = client.WithTimeout(TimeSpan.FromHours(1)).PingAsync().AsTask();
        await peer.ReceiveAsync();

        _clock.Advance(TimeSpan.FromSeconds(31));

        Assert.Equal(IggyFailure.ConnectionLost, (await Assert.ThrowsAsync<IggyException>(() => pinging)).Failure);
        await peer.ExpectEndAsync();
    }

    [Fact]
    public async Task An_idle_connection_is_kept_alive_by_pings()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync(server.Options with { HeartbeatInterval = TimeSpan.FromMilliseconds(1) });
        await using var _ = client;

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.Ping));
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.Ping));

        Assert.Equal(1, client.Logins);
    }

    [Fact]
    public async Task Calls_above_the_limit_wait_for_one_to_end()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync(server.Options with { OutstandingMax = 1 });
        await using var _ = client;
        var first = client.PingAsync().AsTask();
        var ping = await peer.ReceiveAsync(IggyCommand.Ping);
        var second = client.GetStreamsAsync().AsTask();
        Assert.False(second.IsCompleted);

        await peer.AnswerAsync(ping);
        await first;
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.GetStreams));

        Assert.Empty(await second);
    }
}
