using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Requests;
using Chirps.Tests.Fakes;
using Chirps.Tests.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Iggy.Client;

/// <summary>Requests on a lost connection either have an unknown outcome or were certainly not sent.</summary>
public sealed class LostConnectionTests
{
    private static readonly IggyMessage _message = new(new byte[] { 1, 2, 3 });

    [Fact]
    public async Task An_unanswered_send_is_unknown_and_is_not_repeated()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var sending = client.SendAsync("s", "t", Partitioning.Balanced, _message).AsTask();
        await peer.ReceiveAsync(IggyCommand.SendMessages);

        await peer.DisposeAsync();

        var failure = await Assert.ThrowsAsync<IggyException>(() => sending);
        Assert.Equal((IggyFailure.ConnectionLost, true, 206u), (failure.Failure, failure.MayHaveTakenEffect, failure.Code));
        var next = await server.AcceptLoginAsync();
        var pinging = client.PingAsync().AsTask();
        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.Ping));
        await pinging;
        Assert.Equal(2, client.Logins);
    }

    [Fact]
    public async Task Closing_a_client_logs_no_warning()
    {
        await using var server = new ScriptedServer();
        var log = new RecordingLogger();
        var client = new IggyClient(server.Options with { Logger = log });
        var pinging = client.PingAsync().AsTask();
        var peer = await server.AcceptLoginAsync();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.Ping));
        await pinging;

        await client.DisposeAsync();

        Assert.Empty(log.At(LogLevel.Warning));
    }

    [Fact]
    public async Task A_logger_and_a_callback_that_throw_do_not_end_the_connection()
    {
        await using var server = new ScriptedServer();
        await using var client = new IggyClient(server.Options with { Logger = new ThrowingLogger(), ConnectionChanged = static () => throw new InvalidOperationException() });
        var pinging = client.PingAsync().AsTask();

        var peer = await server.AcceptLoginAsync();

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.Ping));
        await pinging;
    }

    [Fact]
    public async Task A_call_made_without_a_connection_waits_for_the_next_one()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        await peer.DisposeAsync();
        await Expect.Eventually(() => !client.IsConnected, "the loss is noticed");
        var sending = client.SendAsync("s", "t", Partitioning.To(0), _message).AsTask();

        var next = await server.AcceptLoginAsync();
        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.SendMessages));

        Assert.Null(await sending);
    }

    [Fact]
    public async Task Group_memberships_are_restored_before_anything_else()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var joining = client.JoinGroupAsync("s", "t", "g").AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.JoinGroup));
        await joining;
        await peer.DisposeAsync();

        var next = await server.AcceptLoginAsync();
        var again = await next.ReceiveAsync(IggyCommand.JoinGroup);

        Assert.True(GroupTarget.TryRead(again.Body, server.Dialect.Bodies, out var group));
        Assert.Equal(new GroupTarget("s", "t", "g"), group);
    }

    [Fact]
    public async Task A_group_whose_rejoin_failed_with_an_unknown_error_is_joined_before_the_next_poll()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var joining = client.JoinGroupAsync("s", "t", "g").AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.JoinGroup));
        await joining;
        await peer.DisposeAsync();
        var next = await server.AcceptLoginAsync();
        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.JoinGroup), (IggyStatus)10006);

        var polling = client.PollAsync(IggyConsumer.Group("g"), "s", "t", 0, PollingStrategy.Next, 1).AsTask();

        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.JoinGroup));
        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.PollMessages), IggyStatus.Ok, static buffer => buffer.WriteBytes(new byte[16]));
        (await polling).Dispose();
    }

    [Fact]
    public async Task A_group_is_not_rejoined_after_the_client_left_it()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var joining = client.JoinGroupAsync("s", "t", "g").AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.JoinGroup));
        await joining;
        var leaving = client.LeaveGroupAsync("s", "t", "g").AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.LeaveGroup));
        await leaving;
        await peer.DisposeAsync();

        var next = await server.AcceptLoginAsync();
        var pinging = client.PingAsync().AsTask();
        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.Ping));

        await pinging;
    }

    [Fact]
    public async Task The_client_reconnects_after_the_server_ended_the_session_and_logs_that()
    {
        await using var server = new ScriptedServer();
        var log = new RecordingLogger();
        var (client, peer) = await server.ConnectAsync(server.Options with { Logger = log });
        await using var _ = client;
        var pinging = client.PingAsync().AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(), IggyStatus.StaleClient);

        Assert.Equal(IggyStatus.StaleClient, (await Assert.ThrowsAsync<IggyException>(() => pinging)).Status);
        await peer.ExpectEndAsync();
        Assert.Empty(log.At(LogLevel.Information));
        await server.AcceptLoginAsync();
        await Expect.Eventually(() => log.At(LogLevel.Information).Any(static line => line.EndsWith("after a failure", StringComparison.Ordinal)), "the recovery is logged");
    }

    [Theory]
    [InlineData("da 07 00 00 ff ff ff ff")]
    [InlineData("00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00")]
    public async Task The_client_disconnects_after_an_invalid_response(string hex)
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var pinging = client.PingAsync().AsTask();
        await peer.ReceiveAsync();

        await peer.SendAsync(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal)));

        await peer.ExpectEndAsync();
        await server.AcceptLoginAsync();
        await Task.WhenAny(pinging);
    }

    [Fact]
    public async Task A_rejected_login_is_reported_immediately_and_retried_later()
    {
        await using var server = new ScriptedServer();
        await using var client = new IggyClient(server.Options);
        var connecting = client.ConnectAsync().AsTask();
        var peer = await server.AcceptAsync();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.LoginUser), IggyStatus.InvalidCredentials);

        var failure = await Assert.ThrowsAsync<IggyException>(() => connecting);

        Assert.Equal((IggyFailure.Refused, 42u, "InvalidCredentials"), (failure.Failure, failure.Code, failure.Name));
        connecting = client.ConnectAsync().AsTask();
        await server.AcceptLoginAsync();
        await connecting;
    }

    [Fact]
    public async Task Closing_the_client_ends_outstanding_calls()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        var pinging = client.PingAsync().AsTask();
        await peer.ReceiveAsync();

        await client.DisposeAsync();

        Assert.True((await Assert.ThrowsAsync<IggyException>(() => pinging)).MayHaveTakenEffect);
        Assert.Equal(IggyFailure.NotConnected, (await Assert.ThrowsAsync<IggyException>(() => client.PingAsync().AsTask())).Failure);
    }

    [Fact]
    public async Task Repeated_losses_under_load_leave_every_send_answered_or_unknown()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var stored = 0;
        using var stop = new CancellationTokenSource();
        var serving = Task.Run(async () =>
        {
            for (var connections = 0; connections < 10; connections++)
            {
                for (var taken = 0; taken < 50; taken++)
                {
                    var request = await peer.ReceiveAsync(IggyCommand.SendMessages);
                    stored++;
                    await peer.AnswerAsync(request);
                }

                await peer.DisposeAsync();
                peer = await server.AcceptLoginAsync();
            }

            await stop.CancelAsync();
        });

        var outcomes = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(() => SendAsync(client, stop.Token))));
        await serving;

        var answered = outcomes.Sum(outcome => outcome.Answered);
        var unknown = outcomes.Sum(outcome => outcome.Unknown);
        Assert.InRange(stored, answered, answered + unknown);
    }

    private static async Task<(int Answered, int Unknown)> SendAsync(IggyClient client, CancellationToken stop)
    {
        var answered = 0;
        var unknown = 0;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await client.SendAsync("s", "t", Partitioning.To(0), _message, stop);
                answered++;
            }
            catch (IggyException failure)
            {
                Assert.True(failure.MayHaveTakenEffect);
                unknown++;
            }
            catch (OperationCanceledException)
            {
                unknown++;
            }
        }

        return (answered, unknown);
    }

    /// <summary>Fails at the first event that the client logs.</summary>
    private sealed class ThrowingLogger : ILogger
    {
        private bool _hasFailed;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!_hasFailed)
            {
                _hasFailed = true;
                throw new IOException("The disk for logs is full.");
            }
        }
    }
}
