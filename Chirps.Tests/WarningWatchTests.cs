using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests;

/// <summary>Each test begins a separate collection, so that it gets the findings instead of the test runner.</summary>
public sealed class WarningWatchTests
{
    [Fact]
    public void Warnings_are_reported_once_unless_they_are_expected()
    {
        var endTest = WarningWatch.BeginCollection();
        var loggers = new WarningWatch().CreateLoggers();

        Log(loggers, "Chirps.Node", LogLevel.Information, 1);
        Log(loggers, "Chirps.Node", LogLevel.Warning, 2);
        Log(loggers, "Chirps.Node", LogLevel.Warning, 23);
        Log(loggers, "Orleans.Messaging", LogLevel.Error, 2);
        Log(loggers, "Polly.Retry", LogLevel.Error, 4);

        Assert.Equal(["23", "Orleans.Messaging.2"], Names(endTest([2, "Polly"])));
        Assert.Empty(endTest([]));
    }

    [Fact]
    public void During_a_teardown_only_errors_count_and_a_shared_fixture_is_watched_again_in_the_next_test()
    {
        var endTest = WarningWatch.BeginCollection();
        var shared = new WarningWatch().CreateLoggers();

        new WarningWatch().BeginTeardown();
        Log(shared, "Chirps.Node", LogLevel.Warning, 1);
        Log(shared, "Chirps.Node", LogLevel.Error, 2);
        var first = endTest([]);
        Log(shared, "Chirps.Node", LogLevel.Warning, 3);

        Assert.Equal(["2"], Names(first));
        Assert.Equal(["3"], Names(endTest([])));
    }

    [Fact]
    public async Task A_loss_is_reported_after_its_node_has_stopped()
    {
        var endTest = WarningWatch.BeginCollection();
        await using (var mesh = new MeshFixture())
        {
            var node = await mesh.StartAsync(mesh.Options("a"));
            await node.SendAsync(node.Membership.Self.Id, new byte[1], Profile.Control, "t");
        }

        Assert.Equal(["message_drops:no_subscriber"], Names(endTest([])));
    }

    private static void Log(ILoggerFactory loggers, string category, LogLevel level, int id) => loggers.CreateLogger(category).Log(level, id, "text", null, static (text, _) => text);

    private static IEnumerable<string> Names(string[] findings) => findings.Select(static finding => finding.Split('\t')[0]);
}
