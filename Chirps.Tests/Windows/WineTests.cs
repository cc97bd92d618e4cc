using Chirps.Tests.Consensus;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Chirps.Tests.Raft;

namespace Chirps.Tests.Windows;

/// <summary>Runs the tests of files, processes and time zones with the Windows build of .NET. Wine cannot run a node, so these classes use none.</summary>
[Trait("Group", "wine")]
[NeedsWine]
public sealed class WineTests(WineHost wine) : IClassFixture<WineHost>
{
    [Theory]
    [InlineData(typeof(OutboxCapacityTests))]
    [InlineData(typeof(RefusedMessagesTests))]
    [InlineData(typeof(SharedLogTests))]
    [InlineData(typeof(SnapshotFilesTests))]
    [InlineData(typeof(VoterDiskTests))]
    [InlineData(typeof(CronScheduleTests))]
    [InlineData(typeof(NodeIdentityTests))]
    [InlineData(typeof(WindowsFileTests))]
    [InlineData(typeof(WindowsJobTests))]
    public Task The_tests_of_a_class_pass_under_Wine(Type tests) => AssertPassAsync(tests.Assembly.Location, tests.FullName!);

    [Fact]
    public Task The_tests_of_the_embedded_store_pass_under_Wine()
        => AssertPassAsync(typeof(WineTests).Assembly.Location.Replace("Chirps.Tests", "Chirps.Iggy.Core.Tests", StringComparison.Ordinal), "Chirps.Tests.Iggy.Embedded.RealDiskTests");

    private async Task AssertPassAsync(string assembly, string tests) => Assert.Matches("(?m)^[1-9][0-9]* passed, 0 failed", await wine.RunTestsAsync(assembly, tests));
}
