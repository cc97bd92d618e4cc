using System.Net;
using Chirps.Hosting;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Hosting;

/// <summary>A persistent fault does not flood the log.</summary>
public sealed partial class RepeatedWarningsTests : IDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly RecordingLogger _log = new();
    private readonly RepeatedWarnings _loggers;
    private readonly ILogger _logger;

    public RepeatedWarningsTests()
    {
        _loggers = new RepeatedWarnings(new Recorder(_log), _clock);
        _logger = _loggers.CreateLogger("Chirps.Test");
    }

    [Fact]
    public void Repeated_warnings_are_logged_once_and_then_summarized_every_minute()
    {
        Repeat(98, () => Refuse(40001));
        Assert.Equal(["Refused n1 at 127.0.0.1:40001"], Warnings);

        _clock.Advance(RepeatedWarnings.Window);
        Refuse(40099);
        _clock.Advance(RepeatedWarnings.Window);

        Assert.Equal(["Refused n1 at 127.0.0.1:40001", "Refused n1 at 127.0.0.1:40001 (97 more times in 60 s)", "Refused n1 at 127.0.0.1:40099 (1 more time in 60 s)"], Warnings);
    }

    [Fact]
    public void Warnings_that_differ_only_in_a_duration_are_repetitions()
    {
        LogWaited(_logger, 1176);
        LogWaited(_logger, 2776);

        Assert.Equal(["Waited 1176 ms"], Warnings);
    }

    [Fact]
    public void Warnings_about_numbered_directories_are_logged_separately()
    {
        LogDamaged(_logger, "topics/1/0");
        LogDamaged(_logger, "topics/1/1");
        LogDamaged(_logger, "topics/1/1");

        Assert.Equal(["Damage in topics/1/0", "Damage in topics/1/1"], Warnings);
    }

    [Fact]
    public void A_warning_is_logged_again_after_a_quiet_minute()
    {
        Refuse(40001);
        _clock.Advance(RepeatedWarnings.Window);

        Refuse(40001);

        Assert.Equal(2, Warnings.Count);
    }

    [Theory]
    [InlineData("127.0.0.1:40001", "n2")]
    [InlineData("127.0.0.2:40001", "n1")]
    public void Warnings_about_another_subject_are_logged_separately(string address, string node)
    {
        Refuse(40001);

        LogRefused(_logger, IPEndPoint.Parse(address), node);

        Assert.Equal(2, Warnings.Count);
    }

    [Fact]
    public void A_warning_after_a_recovery_is_logged_again()
    {
        Repeat(3, () => Refuse(40001));

        LogAccepted(_logger);
        Refuse(40001);

        Assert.Equal(["Refused n1 at 127.0.0.1:40001", "Refused n1 at 127.0.0.1:40001 (2 more times in 0 s)", "Refused n1 at 127.0.0.1:40001"], Warnings);
    }

    [Fact]
    public void The_count_is_logged_when_the_host_stops()
    {
        Repeat(3, () => Refuse(40001));

        _loggers.Dispose();

        Assert.EndsWith("(2 more times in 0 s)", Warnings[^1], StringComparison.Ordinal);
    }

    public void Dispose() => _loggers.Dispose();

    private IReadOnlyList<string> Warnings => _log.At(LogLevel.Warning);

    private void Refuse(int port) => LogRefused(_logger, new IPEndPoint(IPAddress.Loopback, port), "n1");

    private static void Repeat(int times, Action log) => Enumerable.Range(0, times).ToList().ForEach(_ => log());

    [LoggerMessage(1, LogLevel.Warning, "Refused {Node} at {Address}")]
    private static partial void LogRefused(ILogger logger, IPEndPoint address, string node);

    [LoggerMessage(2, LogLevel.Information, "Accepted")]
    private static partial void LogAccepted(ILogger logger);

    [LoggerMessage(3, LogLevel.Warning, "Waited {Milliseconds} ms")]
    private static partial void LogWaited(ILogger logger, long milliseconds);

    [LoggerMessage(4, LogLevel.Warning, "Damage in {Directory}")]
    private static partial void LogDamaged(ILogger logger, string directory);

    private sealed class Recorder(ILogger logger) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public void Dispose()
        {
        }
    }
}
