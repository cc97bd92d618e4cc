using Chirps.Grains.Cluster;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Cluster;

/// <summary>Programs that use a stream for each request or session must not fill the silos with the streams that have ended.</summary>
public sealed class SubscriptionTableTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void A_stream_without_subscriptions_is_forgotten_after_an_hour_even_if_new_silos_pass_it_on()
    {
        var (first, second) = (new SubscriptionTable(_time), new SubscriptionTable(_time));
        Subscribe(first, "ended");
        Clear(first, "ended");
        _time.Advance(TimeSpan.FromMinutes(50));
        Array.ForEach(first.All, second.Put);

        _time.Advance(TimeSpan.FromMinutes(11));
        Subscribe(second, "next");

        Assert.Equal(["next"], second.All.Select(static entry => entry.Key));
    }

    [Fact]
    public void A_stream_that_is_subscribed_again_is_not_forgotten()
    {
        var table = new SubscriptionTable(_time);
        Clear(table, "again");
        Subscribe(table, "again");

        _time.Advance(TimeSpan.FromHours(2));
        Subscribe(table, "next");

        Assert.Equal(1, table.Find("again")?.Consumers);
    }

    [Fact]
    public void A_new_subscription_wins_on_a_silo_that_has_not_forgotten_the_stream_yet()
    {
        var (first, second) = (new SubscriptionTable(_time), new SubscriptionTable(_time));
        Subscribe(first, "again");
        second.Put(Clear(first, "again"));
        _time.Advance(TimeSpan.FromHours(2));
        Subscribe(first, "next");

        second.Put(Subscribe(first, "again"));

        Assert.Equal(1, second.Find("again")?.Consumers);
    }

    [Fact]
    public void A_late_copy_does_not_bring_an_ended_subscription_back()
    {
        var table = new SubscriptionTable(_time);
        var late = Subscribe(table, "ended");
        Clear(table, "ended");

        table.Put(late);

        Assert.Equal(0, table.Find("ended")?.Consumers);
    }

    [Fact]
    public void A_stream_that_ends_repeatedly_waits_for_its_removal_only_once()
    {
        var table = new SubscriptionTable(_time);

        Clear(table, "again");
        Subscribe(table, "again");
        Clear(table, "again");

        var waiting = PrivateField.Get<object>(table, "_cleared");
        Assert.Equal(1, waiting.GetType().GetProperty("Count")!.GetValue(waiting));
    }

    [Fact]
    public void A_stream_that_ends_repeatedly_is_forgotten_an_hour_after_the_last_time()
    {
        var table = new SubscriptionTable(_time);
        Clear(table, "again");
        _time.Advance(TimeSpan.FromMinutes(40));
        Clear(table, "again");

        _time.Advance(TimeSpan.FromMinutes(40));
        Subscribe(table, "next");
        var early = table.Find("again");
        _time.Advance(TimeSpan.FromMinutes(40));
        Subscribe(table, "next");

        Assert.NotNull(early);
        Assert.Null(table.Find("again"));
    }

    private static SubscriptionEntry Subscribe(SubscriptionTable table, string key) => Change(table, key, consumers: 1, state: [1]);

    private static SubscriptionEntry Clear(SubscriptionTable table, string key) => Change(table, key, consumers: 0, state: null);

    private static SubscriptionEntry Change(SubscriptionTable table, string key, int consumers, byte[]? state)
    {
        var entry = new SubscriptionEntry(key, table.VersionAfter(table.Find(key)), consumers, state);
        table.Put(entry);
        return entry;
    }
}
