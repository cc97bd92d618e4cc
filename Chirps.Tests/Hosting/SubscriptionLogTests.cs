using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Iggy;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Hosting;

[Trait("Group", "waits")]
[Trait(TestServer.Trait, "Iggy")]
public sealed class IggySubscriptionLogTests : SubscriptionLogTests;

/// <summary>The storage of a stream provider's subscriptions. Each log stands for one silo.</summary>
public abstract class SubscriptionLogTests : IAsyncLifetime
{
    private const string First = "chirps.subscriptions/shop/events/1";

    private readonly FakeTimeProvider _time = new();
    private ReadServices _reading = null!;

    protected MeshHosts Hosts { get; } = new() { Server = TestServer.Configured() };

    private IChannelStore Store => _reading.Source.Store!;

    public virtual async Task InitializeAsync()
    {
        var services = (await Hosts.StartHostAsync("a")).Services;
        await MeshFixture.Eventually("the store is reached", async () => (await services.GetRequiredService<IMesh>().PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
        var reading = services.GetRequiredService<IggyBackendFactory>().Reading;
        _reading = new ReadServices(reading.Source, reading.Health, _time, reading.Log);
    }

    public Task DisposeAsync() => Hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Ended_subscriptions_leave_the_store_and_a_silo_that_was_cut_off_does_not_bring_them_back()
    {
        using SubscriptionLog writer = Open(), cutOff = Open();
        await SyncAsync(writer, Records(0, 5000));
        await SyncAsync(cutOff);
        await SyncAsync(writer, [.. Records(2, 5000).Select(static record => record.End())]);
        _time.Advance(2 * SubscriptionSet.EndedRetention);
        await SyncAsync(writer);

        Assert.True(writer.NeedsCompaction);
        await writer.CompactAsync(Store, default);
        await SyncAsync(cutOff, Records(9, 10));

        Assert.Equal([0, 1, 9], await LoadAsync());
        Assert.Equal(2ul, (await Store.ListAsync(default)).Single(static channel => channel.Name.StartsWith(First[..^1], StringComparison.Ordinal)).Messages);
    }

    [Fact]
    public async Task Concurrent_compactions_lose_no_write()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(async silo =>
        {
            for (var number = silo; number < 24; number += 3)
            {
                // A new log each time, so that no memory can repair a loss.
                using var log = Open();
                await SyncAsync(log, Records(number, number + 1));
                await IsDoneAsync(log.CompactAsync(Store, default));
            }
        }));

        Assert.Equal(Enumerable.Range(0, 24), await LoadAsync());
    }

    [Fact]
    public async Task A_running_silo_refills_a_replaced_store_that_another_one_has_begun_to_use()
    {
        using SubscriptionLog running = Open(), fresh = Open();
        await SyncAsync(running, Records(0, 2));

        await Store.DeleteAsync(First, default);
        await SyncAsync(fresh, Records(2, 3));
        await SyncAsync(running);

        Assert.Equal([0, 1, 2], await LoadAsync());
    }

    [Fact]
    [Expects(LogEvent.PartitionGap)]
    public async Task The_records_that_a_handover_appends_to_a_former_generation_are_merged_and_damage_is_removed()
    {
        using var log = Open();
        await SyncAsync(log, [.. Records(0, 1), Records(1, 2)[0].End()]);
        await log.CompactAsync(Store, default);

        var older = SubscriptionCodec.Write(Records(1, 3).Select(static record => record with { Version = 1 })).Single();
        await Store.EnsureAsync(First, new ChannelLayout(1, TimeSpan.MaxValue), default);
        await Store.AppendAsync(First, 0, new IggyMessage[] { new(older.AsMemory(..^1)), new(older) }, default, default);
        await SyncAsync(log);
        Assert.True(log.IsDamaged);
        await log.CompactAsync(Store, default);

        Assert.Equal([0, 2], await LoadAsync());
        Assert.False(log.IsDamaged || log.NeedsCompaction);
    }

    private static SubscriptionRecord[] Records(int from, int to)
        => [.. Enumerable.Range(from, to - from).Select(static number => new ExplicitRecord($"s/{number % 7}", new Guid(number, 0, 0, new byte[8]), "auditor", [1], "blue") { Run = number })];

    /// <summary>A request fails if another silo deletes its generation just then.</summary>
    private static async Task<bool> IsDoneAsync(Task request)
    {
        try
        {
            await request;
            return true;
        }
        catch (StoreException)
        {
            return false;
        }
    }

    private Task SyncAsync(SubscriptionLog log, params SubscriptionRecord[] records) => MeshFixture.Eventually("it is stored", () => IsDoneAsync(log.SyncAsync(Store, records, default)));

    private SubscriptionLog Open() => new(_reading, "orleans/shop/events");

    private async Task<List<int>> LoadAsync()
    {
        using var log = Open();
        await SyncAsync(log);
        return [.. log.Records.All().OfType<ExplicitRecord>().Select(static record => (int)record.Run).Order()];
    }
}
