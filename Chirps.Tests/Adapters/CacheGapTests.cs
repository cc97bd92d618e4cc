using Chirps.Tests.Quic;
using Microsoft.Extensions.Caching.Memory;
using ZiggyCreatures.Caching.Fusion;

namespace Chirps.Tests.Adapters;

/// <summary>A cache that may have missed notifications.</summary>
public sealed class CacheGapTests
{
    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    [Trait("Group", "waits")]
    public async Task A_reported_gap_clears_the_cache_and_leaves_other_data_in_its_memory()
    {
        await using var mesh = await WebMesh.StartAsync();
        using var memory = new MemoryCache(new MemoryCacheOptions());
        using var reader = new TestCache(mesh, 1, builder => builder.WithMemoryCache(memory).WithOptions(static options => options.DisableTagging = true));
        memory.Set("own", "kept");
        await reader.Cache.SetAsync("tea", "old");

        await CauseGapAsync(mesh);

        await reader.HasAsync("tea", null);
        Assert.Equal("kept", memory.Get("own"));
    }

    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    [Trait("Group", "waits")]
    public async Task After_a_gap_the_second_level_stays_valid_and_tells_of_a_missed_clear_and_tag()
    {
        await using var mesh = await WebMesh.StartAsync();
        var shared = TestCache.SharedSecondLevel();
        using TestCache writer = new(mesh, 0, shared), reader = new(mesh, 1, shared);
        writer.Cache.RemoveBackplane();
        await reader.Cache.SetAsync("cleared", "old");
        await reader.HasAsync("cleared", "old");
        await writer.Cache.ClearAsync(allowFailSafe: false);
        await reader.LoadAsync("tagged", "old");
        await reader.HasAsync("tagged", "old");
        await writer.Cache.RemoveByTagAsync("tag");
        await reader.Cache.SetAsync("changed", "old");
        await writer.Cache.SetAsync("changed", "new");

        await CauseGapAsync(mesh);

        await Task.WhenAll(reader.HasAsync("cleared", null), reader.HasAsync("tagged", null), reader.HasAsync("changed", "new"));
    }

    [Fact]
    [Expects(LogEvent.RejectedByMembers)]
    [Trait("Group", "waits")]
    public async Task The_cache_is_cleared_when_a_member_dies_and_again_when_it_returns()
    {
        await using var mesh = await WebMesh.StartAsync(detectsFailures: true);
        using TestCache reader = new(mesh, 0), writer = new(mesh, 2);
        await Expect.Eventually(() => mesh.Nodes[0].StateOf(mesh.Nodes[2].Self.Id).Any(IsCache), "the other cache is known");
        await reader.LoadAsync("tea", "before");

        mesh.Nodes.Partition(2);
        await reader.HasAsync("tea", null);
        await mesh.Nodes.SeenAsync(0, 2, MemberState.Dead);
        await reader.LoadAsync("tea", "meanwhile");
        mesh.Nodes.Heal();

        await reader.HasAsync("tea", null);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_death_of_a_member_without_the_cache_clears_nothing()
    {
        await using var mesh = await WebMesh.StartAsync(detectsFailures: true);
        using TestCache reader = new(mesh, 0), writer = new(mesh, 1);
        await Expect.Eventually(() => mesh.Nodes[0].StateOf(mesh.Nodes[1].Self.Id).Any(IsCache), "the other cache is known");

        mesh.Nodes.Kill(2);
        await mesh.Nodes.SeenAsync(0, 2, MemberState.Dead);
        mesh.Nodes.Kill(1);

        await Expect.Eventually(() => mesh.CountLogged(0, "missed changes: node-2") > 0, "the death of the other cache is noticed");
        Assert.Equal(0, mesh.CountLogged(0, "missed changes: node-3"));
    }

    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full", "ZiggyCreatures")]
    [Trait("Group", "waits")]
    public async Task After_a_gap_fail_safe_still_has_the_former_value()
    {
        await using var mesh = await WebMesh.StartAsync();
        using var reader = new TestCache(mesh, 1, static builder => builder.WithDefaultEntryOptions(new FusionCacheEntryOptions(TimeSpan.FromHours(1)).SetFailSafe(true)));
        await reader.LoadAsync("tea", "old");

        await CauseGapAsync(mesh);

        await reader.HasAsync("tea", null);
        Assert.Equal("old", await reader.Cache.GetOrSetAsync<string>("tea", static _ => throw new IOException("The database is down.")));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_member_that_restarts_after_a_crash_clears_the_cache_and_one_that_leaves_does_not()
    {
        await using var mesh = await WebMesh.StartAsync();
        using var reader = new TestCache(mesh, 0);
        await reader.LoadAsync("tea", "old");

        await mesh.Nodes[1].LeaveAsync();
        await mesh.Nodes.RestartAsync(2);

        await reader.HasAsync("tea", null);
        await Expect.Eventually(() => mesh.CountLogged(0, "missed changes: node-3") > 0, "the reason is logged");
        Assert.Equal(0, mesh.CountLogged(0, "missed changes: node-2"));
    }

    private static bool IsCache(StateItem item) => item.Key.StartsWith("fusioncache.", StringComparison.Ordinal);

    /// <summary>Overflows another subscription of the second node, because a report names no topic.</summary>
    private static async Task CauseGapAsync(WebMesh mesh)
    {
        using var full = mesh.Nodes[1].SubscribeMatching<string>("full", static (_, _, stop) => new ValueTask(Task.Delay(Timeout.Infinite, stop)), new SubscribeOptions { Capacity = 1 });
        await Expect.Eventually("a message is refused", async () => !(await mesh.Nodes[0].EmitAsync("", MessageProfile.Control, "full")).IsAccepted);
        await Expect.Eventually(() => mesh.CountLogged(1, "Expired the entries") > 0, "the cache is cleared");
    }
}
