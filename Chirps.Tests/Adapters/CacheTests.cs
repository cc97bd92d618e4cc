using Chirps.Tests.Quic;
using ZiggyCreatures.Caching.Fusion;

namespace Chirps.Tests.Adapters;

public sealed class CacheTests(WebMesh mesh) : IClassFixture<WebMesh>
{
    private static readonly Dictionary<string, Func<TestCache, ValueTask>> _changes = new()
    {
        ["set"] = static one => one.Cache.SetAsync("tea", "new"),
        ["quiet set"] = static one => one.Cache.SetAsync("tea", "new", new FusionCacheEntryOptions
        {
            AllowBackgroundBackplaneOperations = false,
            ReThrowBackplaneExceptions = false,
            ReThrowSerializationExceptions = false,
        }),
        ["remove"] = static one => one.Cache.RemoveAsync("tea"),
        ["expire"] = static one => one.Cache.ExpireAsync("tea"),
        ["tag"] = static one => one.Cache.RemoveByTagAsync("tag"),
        ["clear"] = static one => one.Cache.ClearAsync(allowFailSafe: false),
        ["hybrid set"] = static one => one.Hybrid.SetAsync("tea", "new"),
        ["hybrid remove"] = static one => one.Hybrid.RemoveAsync("tea"),
        ["hybrid tag"] = static one => one.Hybrid.RemoveByTagAsync("tag"),
        ["synchronous load and set"] = static one =>
        {
            one.Cache.GetOrSet("tea", static _ => "loaded");
            one.Cache.Set("tea", "new");
            return default;
        },
    };

    private readonly string _channel = $"any.*.text {Guid.NewGuid()} {new string('x', 300)}";

    public static TheoryData<string> Changes => [.. _changes.Keys];

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task Without_a_second_level_a_change_evicts_the_entry_on_other_instances(string change)
    {
        using TestCache writer = Create(0), reader = Create(1);
        await reader.LoadAsync("tea", "old");
        await reader.HasAsync("tea", "old"); // FusionCache forgets a clear that arrives during the first hit of a cache

        await _changes[change](writer);

        await reader.HasAsync("tea", null);
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task With_a_second_level_other_instances_see_a_change(string change)
    {
        var shared = TestCache.SharedSecondLevel();
        using TestCache writer = Create(0, shared), reader = Create(1, shared);
        await reader.LoadAsync("tea", "old");
        await reader.HasAsync("tea", "old");

        await _changes[change](writer);

        await reader.HasAsync("tea", change.EndsWith("set", StringComparison.Ordinal) ? "new" : null);
    }

    [Fact]
    [Expects("ZiggyCreatures")]
    public async Task Without_a_second_level_a_load_that_ends_after_its_soft_timeout_evicts_nothing()
    {
        using TestCache first = Create(0), second = Create(1);
        await Task.WhenAll(first.LoadAsync("tea", "first"), first.LoadAsync("last", "first"));
        var (query, loaded) = (new TaskCompletionSource<string>(), new TaskCompletionSource<bool>());
        second.Cache.Events.BackgroundFactorySuccess += (_, _) => loaded.SetResult(true);
        var options = new FusionCacheEntryOptions(TimeSpan.FromHours(1)).SetFailSafe(true).SetFactoryTimeouts(softTimeout: TimeSpan.FromMilliseconds(1));
        var local = options.Duplicate().SetSkipDistributedCache(true, skipBackplaneNotifications: true);
        await second.Cache.SetAsync("tea", "stale", local);
        await second.Cache.ExpireAsync("tea", local);

        await second.Cache.GetOrSetAsync("tea", _ => query.Task, options).AsTask().WaitAsync(Expect.WaitTimeout);
        query.SetResult("second");
        await Expect.Event(loaded, "the load ends");
        await second.Cache.RemoveAsync("last");

        await first.HasAsync("last", null);
        Assert.Equal("first", await first.Cache.GetOrDefaultAsync<string>("tea"));
    }

    [Fact]
    public async Task Without_a_second_level_a_load_does_not_evict_the_entries_of_other_instances()
    {
        using TestCache first = Create(0), second = Create(1);
        string[] keys = ["async", "sync", "hybrid", "last"];
        await Task.WhenAll(keys.Select(key => first.LoadAsync(key, "first")));

        await second.LoadAsync("async", "second");
        second.Cache.GetOrSet("sync", static _ => "second");
        await second.Hybrid.GetOrCreateAsync("hybrid", static _ => ValueTask.FromResult("second"));
        await second.PublishedAsync(3);
        await second.Cache.RemoveAsync("last");

        await first.HasAsync("last", null);
        Assert.All(keys[..3], key => Assert.Equal("first", first.Cache.GetOrDefault<string>(key)));
    }

    [Fact]
    public async Task Caches_with_different_channels_have_their_own_topics_until_they_are_disposed()
    {
        int CountTopics() => mesh.Nodes[2].Status.Subscriptions.Select(static one => one.Topic).Distinct().Count(static topic => topic.StartsWith("fusioncache.", StringComparison.Ordinal));
        using (TestCache one = Create(2), same = Create(2), other = new(mesh, 2))
        {
            await same.LoadAsync("tea", "old");
            await one.Cache.RemoveAsync("tea");
            await same.HasAsync("tea", null);
            Assert.Equal(2, CountTopics());
        }

        Assert.Equal(0, CountTopics());
    }

    [Theory]
    [InlineData("remove", false)]
    [InlineData("set", false)]
    [InlineData("hybrid remove", false)]
    [InlineData("remove", true)]
    public async Task A_value_that_was_read_before_a_change_and_stored_after_it_is_evicted(string change, bool isLocal)
    {
        using TestCache other = Create(0), reader = Create(1);
        var (writer, observer) = isLocal ? (reader, other) : (other, reader);
        await observer.LoadAsync("last", "old");

        await reader.Cache.GetOrSetAsync("tea", async stop =>
        {
            await _changes[change](writer);
            await writer.PublishedAsync(1);
            await writer.Cache.RemoveAsync("last", token: stop);
            await observer.HasAsync("last", null);
            return "old";
        });

        await reader.HasAsync("tea", null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects("ZiggyCreatures")]
    public async Task A_value_that_a_factory_in_the_background_stores_after_a_change_is_evicted(bool isEager)
    {
        using TestCache writer = Create(0), reader = Create(1);
        var (started, read, stored) = (new TaskCompletionSource(), new TaskCompletionSource<string>(), new TaskCompletionSource());
        var options = new FusionCacheEntryOptions(TimeSpan.FromHours(1)) { FactoryHardTimeout = TimeSpan.FromMilliseconds(1) };
        reader.Cache.Events.BackgroundFactorySuccess += (_, _) => stored.TrySetResult();
        await reader.LoadAsync("last", "old");
        if (isEager)
        {
            await reader.Cache.GetOrSetAsync("tea", static _ => Task.FromResult("old"), static first => first.EagerRefreshThreshold = 1e-9f);
        }

        await Expect.Eventually("the factory runs", async () =>
        {
            await Record.ExceptionAsync(() => reader.Cache.GetOrSetAsync<string>("tea", ReadAsync, options).AsTask());
            return started.Task.IsCompleted;
        });
        await RemoveTeaAsync(writer, reader);
        read.SetResult("old");

        await Expect.Eventually(() => stored.Task.IsCompleted, "the value is stored");
        await reader.HasAsync("tea", null);

        Task<string> ReadAsync(CancellationToken stop)
        {
            started.TrySetResult();
            return read.Task;
        }
    }

    [Fact]
    public async Task A_value_that_reaches_the_second_level_after_its_removal_is_evicted_there()
    {
        var secondLevel = TestCache.SharedSecondLevel();
        using TestCache writer = Create(0, secondLevel), reader = Create(1, secondLevel);
        await reader.LoadAsync("last", "old");

        await reader.Cache.GetOrSetAsync("tea", async _ =>
        {
            await RemoveTeaAsync(writer, reader);
            return "old";
        });

        await reader.HasAsync("tea", null);
        await writer.HasAsync("tea", null);
    }

    /// <summary>Returns when the reader has got the removal, which the one of its entry <c>last</c> proves.</summary>
    private static async Task RemoveTeaAsync(TestCache writer, TestCache reader)
    {
        await writer.Cache.RemoveAsync("tea");
        await writer.PublishedAsync(1);
        await writer.Cache.RemoveAsync("last");
        await reader.HasAsync("last", null);
    }

    private TestCache Create(int node, Action<IFusionCacheBuilder>? configure = null)
        => new(mesh, node, configure + (builder => builder.WithOptions(options => options.BackplaneChannelPrefix = _channel)));
}
