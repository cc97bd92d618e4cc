using Chirps.Engine.Membership;
using Chirps.Node;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Node;

public sealed class NodeIdentityTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-identity-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [NeedsLinux]
    public void A_generated_name_is_stable_and_only_its_owner_can_read_it()
    {
        var first = Generated();

        Assert.Equal(first, Generated());
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Combine(_directory, "node-id")));
    }

    [Fact]
    public void A_name_whose_lock_file_belongs_to_another_spelling_is_refused()
    {
        // What a file system that ignores case shows after node "a" has run.
        File.WriteAllText(Path.Combine(_directory, "lock-a"), "a");
        File.WriteAllText(Path.Combine(_directory, "lock-A"), "a");

        var refusal = Assert.Throws<MeshConfigurationException>(() => NodeClaim.Take(_directory, MemberId.Parse("A")));

        Assert.Contains("would use the files of node 'a'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    [NeedsLinux]
    public void The_reset_secret_is_created_once_per_name_and_only_its_owner_can_read_it()
    {
        var first = NodeIdentity.ResetSecret(_directory, MemberId.Parse("a"));

        Assert.Equal(first, NodeIdentity.ResetSecret(_directory, MemberId.Parse("a")));
        Assert.NotEqual(first, NodeIdentity.ResetSecret(_directory, MemberId.Parse("b")));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Combine(_directory, "reset-a")));
    }

    [Fact]
    public void A_damaged_secret_is_replaced()
    {
        File.WriteAllText(Path.Combine(_directory, "reset-a"), "half");

        Assert.Equal(64, NodeIdentity.ResetSecret(_directory, MemberId.Parse("a")).Length);
    }

    [Fact]
    public void Processes_that_share_a_directory_get_distinct_stable_names()
    {
        MemberId second;
        using (var one = NodeClaim.TakeGenerated(_directory, NullLogger.Instance))
        {
            using var two = NodeClaim.TakeGenerated(_directory, NullLogger.Instance);
            second = two.Self;
            Assert.NotEqual(one.Self, second);
        }

        using var first = NodeClaim.TakeGenerated(_directory, NullLogger.Instance);
        Assert.Equal(second, Generated());
    }

    [Fact]
    public void A_name_is_held_by_one_process()
    {
        var node = MemberId.Parse("a");
        using (NodeClaim.Take(_directory, node))
        {
            using var other = NodeClaim.Take(_directory, MemberId.Parse("b"));
            var refused = Assert.Throws<MeshConfigurationException>(() => NodeClaim.Take(_directory, node));
            Assert.Contains("another process runs node 'a'", refused.Message, StringComparison.Ordinal);
        }

        NodeClaim.Take(_directory, node).Dispose();
    }

    [Fact]
    public void A_generation_grows_even_when_the_clock_goes_back()
    {
        var node = MemberId.Parse("a");
        var now = DateTimeOffset.FromUnixTimeMilliseconds(1_000_000);

        var first = NodeIdentity.Next(_directory, node, now).Generation;
        var second = NodeIdentity.Next(_directory, node, now.AddDays(-1)).Generation;

        Assert.Equal((1_000_000UL, 1_000_001UL), (first.Value, second.Value));
    }

    [Fact]
    public void An_incarnation_survives_a_restart()
    {
        var node = MemberId.Parse("a");
        var (generation, first) = NodeIdentity.Next(_directory, node, DateTimeOffset.UnixEpoch);

        NodeIdentity.Save(_directory, node, generation, new Incarnation(7));
        var next = NodeIdentity.Next(_directory, node, DateTimeOffset.UnixEpoch);

        Assert.Equal((0U, 7U), (first.Value, next.Incarnation.Value));
        Assert.True(next.Generation.Value > generation.Value);
    }

    [Theory]
    [InlineData("12", 13, 0)]
    [InlineData("12 x", 13, 0)]
    [InlineData("", 1, 0)]
    public void A_file_of_an_earlier_version_or_a_damaged_one_does_not_prevent_a_start(string text, ulong generation, uint incarnation)
    {
        File.WriteAllText(Path.Combine(_directory, "generation-a"), text);

        var next = NodeIdentity.Next(_directory, MemberId.Parse("a"), DateTimeOffset.UnixEpoch);

        Assert.Equal((generation, incarnation), (next.Generation.Value, next.Incarnation.Value));
    }

    private MemberId Generated()
    {
        using var claim = NodeClaim.TakeGenerated(_directory, NullLogger.Instance);
        return claim.Self;
    }
}
