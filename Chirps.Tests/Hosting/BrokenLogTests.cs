using System.Collections.Concurrent;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>A failure that cannot be logged does not stop a handler: neither an exception whose message throws, nor a logging provider that throws.</summary>
public sealed class BrokenLogTests : IAsyncLifetime
{
    private static readonly RetryOptions _twice = new() { FirstPause = TimeSpan.FromMilliseconds(1), AttemptsMax = 2 };

    private readonly MeshHosts _hosts = new();
    private readonly ConcurrentQueue<int> _handled = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(MessageProfile.Control, true)]
    [InlineData(MessageProfile.Control, false)]
    [InlineData(MessageProfile.Durable, true)]
    [InlineData(MessageProfile.Durable, false)]
    [Expects(LogEvent.HandlerFailed, LogEvent.DurableHandlerFailed, LogEvent.DurableMessageGivenUp)]
    public async Task A_subscriber_gets_the_next_message(MessageProfile profile, bool isLogBroken)
    {
        var mesh = await StartAsync(isLogBroken);
        using var subscription = mesh.Subscribe<int>("jobs", (job, _, _) => Handle(job, isLogBroken), new SubscribeOptions { Retry = _twice });

        await mesh.SendToAsync(mesh.Self.Id, 0, profile, "jobs");
        await mesh.SendToAsync(mesh.Self.Id, 1, profile, "jobs");

        await MeshFixture.Eventually("the second message is handled", () => _handled.Contains(1));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task A_consumer_gets_the_next_message(bool isLogBroken)
    {
        var mesh = await StartAsync(isLogBroken);
        using var consumer = mesh.Consume<int>("jobs", "workers", (job, _, _) => Handle(job, isLogBroken), new ConsumeOptions { Retry = _twice });

        await mesh.PublishAsync("jobs", 0, new SendOptions { OrderingKey = "one" });
        await mesh.PublishAsync("jobs", 1, new SendOptions { OrderingKey = "one" });

        await MeshFixture.Eventually("the second message is handled", () => _handled.Contains(1));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_caller_learns_of_the_failure_and_the_next_request_is_answered(bool isLogBroken)
    {
        var mesh = await StartAsync(isLogBroken);
        using var responder = mesh.Respond<int, int>("jobs", async (job, _, _) =>
        {
            await Handle(job, isLogBroken);
            return job;
        });

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => mesh.RequestAsync<int, int>(mesh.Self.Id, 0, "jobs", MeshFixture.WaitTimeout));

        Assert.Equal(MeshRequestFailure.HandlerFailed, failure.Failure);
        Assert.Equal(1, await mesh.RequestAsync<int, int>(mesh.Self.Id, 1, "jobs", MeshFixture.WaitTimeout));
    }

    private ValueTask Handle(int job, bool isLogBroken)
    {
        _handled.Enqueue(job);
        if (job > 0)
        {
            return default;
        }

        return ValueTask.FromException(isLogBroken ? new TimeoutException("no database") : new BrokenMessageException());
    }

    private async Task<IMesh> StartAsync(bool isLogBroken)
    {
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new TextLog(isLogBroken)));
        return host.Services.GetRequiredService<IMesh>();
    }

    private sealed class BrokenMessageException : Exception
    {
        public override string Message => throw new FormatException("The arguments do not fit the template.");
    }

    /// <summary>Formats exceptions, as the console does. If it is broken, it fails with each of them.</summary>
    private sealed class TextLog(bool isBroken) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (exception?.ToString() is not null && isBroken)
            {
                throw new IOException("No space left on device");
            }
        }

        public void Dispose()
        {
        }
    }
}
