using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Busy;

/// <summary>An application whose logger blocks, as on a console that is not read.</summary>
public sealed class BlockedLoggerTests : IDisposable
{
    private readonly ThreadHold _hold = new();
    private readonly RecordingLogger _written = new();

    public void Dispose() => _hold.Dispose();

    [Fact]
    public async Task A_node_admits_new_members()
    {
        await using var hosts = new MeshHosts();
        var logger = new BlockingLogger(_hold, _written) { Blocks = false };
        await hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(logger)));
        logger.Blocks = true;

        var meshes = await hosts.StartAsync("b", "c");
        await _hold.Held;
        _hold.Release();

        Assert.Equal(3, meshes[0].Members.Count);
    }

    [Fact]
    public async Task Events_wait_in_order_up_to_a_limit_and_the_rest_is_reported()
    {
        var log = new BlockingLogger(_hold, _written).Guarded();
        var numbers = Enumerable.Range(0, LogQueue.EventsMax + 2).Select(static number => $"{number}").ToArray();

        var thread = new Thread(() => Array.ForEach(numbers, number => log.Log(LogLevel.Information, default, number, null, static (text, _) => text))) { Name = "chirps-test" };
        thread.Start();
        Assert.True(thread.Join(MeshFixture.WaitTimeout));
        _hold.Release();

        await MeshFixture.Eventually("the loss is reported", () => _written.At(LogLevel.Warning).Count > 0);
        Assert.Equal(numbers[..LogQueue.EventsMax], _written.At(LogLevel.Information));
        Assert.StartsWith("2 log events", Assert.Single(_written.At(LogLevel.Warning)), StringComparison.Ordinal);
    }

    private sealed class BlockingLogger(ThreadHold hold, ILogger next) : ILogger
    {
        public bool Blocks { get; set; } = true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (Blocks)
            {
                hold.Hold();
            }

            next.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
