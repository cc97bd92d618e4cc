using Chirps.Grains;
using Chirps.Grains.MeshStream;
using Chirps.Tests.Node;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Cluster;

public sealed class StreamRingTests
{
    private static readonly object[] _half = new object[StreamRing.EventsMax / 2];

    private readonly FakeTimeProvider _clock = new();
    private readonly MeshStreamQueue _queue = new();
    private readonly StreamRing _ring;

    public StreamRingTests()
    {
        var rules = new MeshStreamRules(new ChirpsStreamOptions().Retry, static () => false) { Clock = _clock };
        _ring = new StreamRing(StreamId.Create("n", "k"), _queue, first: 1, metrics: null, rules) { IsReady = true };
    }

    /// <summary>While a stream registers, Orleans holds a cursor that it never reads. It does not count as a second subscription.</summary>
    [Fact]
    public void Events_during_the_registration_of_subscriptions_reach_the_last_one_too()
    {
        _ring.Expect();
        _ring.Expect();
        using var held = _ring.Open(_queue, _ring.Announce());
        using var first = _ring.Open(_queue, null);
        Assert.False(first.MoveNext());
        _ring.AddLatest(["event"]);

        Assert.True(first.MoveNext());
        Assert.False(first.MoveNext());
        held.Dispose();
        using var second = _ring.Open(_queue, null);

        Assert.True(second.MoveNext());
    }

    [Fact]
    public void A_subscription_registered_after_the_agent_read_new_events_gets_them()
    {
        _ring.Expect();
        _ring.AddLatest(["event"]);
        _ = _ring.Announce();

        using var cursor = _ring.Open(_queue, null);

        Assert.True(cursor.MoveNext());
    }

    [Fact]
    public void A_subscription_does_not_get_earlier_events()
    {
        _ring.AddLatest(["before"]);
        _ = _ring.Announce();
        _ring.Expect();

        using var cursor = _ring.Open(_queue, null);

        Assert.False(cursor.MoveNext());
    }

    [Fact]
    public async Task A_publisher_waits_for_a_slow_subscription_although_another_has_all_events()
    {
        using var slow = _ring.Open(_queue, null);
        using var fast = _ring.Open(_queue, null);
        _clock.Advance(TimeSpan.FromHours(1));
        var adding = FillAsync(fast);

        for (var call = 0; call < 3; call++)
        {
            Assert.True(slow.MoveNext());
            _clock.Advance(TimeSpan.FromSeconds(7));
            Assert.False(_ring.AddAsync(_half, null, new CancellationToken(canceled: true)).IsCompletedSuccessfully);
        }

        ReadAll(slow);
        await adding.WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(0, slow.Missed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_subscription_that_hangs_or_only_fails_is_left_behind_and_its_missed_events_are_counted(bool fails)
    {
        using var stuck = _ring.Open(_queue, null);
        using var fast = _ring.Open(_queue, null);
        var adding = FillAsync(fast);
        Assert.True(stuck.MoveNext());

        _clock.Advance(TimeSpan.FromSeconds(7));
        if (fails)
        {
            stuck.RecordDeliveryFailure();
            Assert.True(stuck.MoveNext());
        }

        await AdvanceUntilAsync(adding, TimeSpan.FromSeconds(2));
        await _ring.AddAsync(_half, null, CancellationToken.None).WaitAsync(MeshFixture.WaitTimeout);

        // It keeps the batch that it has begun.
        Assert.Equal((_half.Length, 0), (stuck.Missed, fast.Missed));
    }

    [Fact]
    public void Ephemeral_messages_do_not_wait_for_a_slow_subscription()
    {
        using var slow = _ring.Open(_queue, null);
        using var fast = _ring.Open(_queue, null);
        _ring.AddLatest([.. Enumerable.Repeat(Message(MessageProfile.Ephemeral), StreamRing.EventsMax)]);
        ReadAll(fast);

        Assert.True(_ring.AddAsync(_half, null, CancellationToken.None).IsCompletedSuccessfully);
    }

    /// <summary>Another process answers only at the end of a call, so a long one would look like a standstill.</summary>
    [Fact]
    public void After_calls_with_single_events_a_burst_does_not_go_into_one_call()
    {
        using var cursor = _ring.Open(_queue, null);
        for (var number = 0; number < 10; number++)
        {
            _ring.AddLatest([number]);
            ReadAll(cursor);
        }

        _ring.AddLatest(_half);

        Assert.True(cursor.MoveNext());
        Assert.InRange(((MeshStreamCall)cursor.GetCurrent(out _)).End, 1, 2);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void A_stop_waits_for_a_grain_that_stands_still_but_not_for_a_client(bool isClient, bool waits)
    {
        using var only = _ring.Open(_queue, null);
        only.IsClient = isClient;
        _ring.AddLatest([Message()]);
        _clock.Advance(TimeSpan.FromSeconds(3));
        Assert.True(_ring.IsDelivering);

        _ring.Rules.BeginStop();

        Assert.Equal((waits, 1), (_ring.IsDelivering, _ring.Undelivered));
    }

    private static MeshMessage Message(MessageProfile profile = MessageProfile.Control) => new(new NodeId("a"), "k", profile, default, default);

    private static void ReadAll(StreamCursor cursor)
    {
        while (cursor.MoveNext())
        {
            // Each call counts as delivered when the next one begins.
        }
    }

    /// <summary>Fills the ring, lets a subscription read it, and begins to add more.</summary>
    private Task<bool> FillAsync(StreamCursor reader)
    {
        _ring.AddLatest(_half);
        _ring.AddLatest(_half);
        ReadAll(reader);
        return _ring.AddAsync(_half, null, CancellationToken.None);
    }

    /// <summary>Lets time pass, and wakes the publisher, which may have begun its next wait only after that.</summary>
    private Task AdvanceUntilAsync(Task adding, TimeSpan time)
    {
        _clock.Advance(time);
        return MeshFixture.Eventually("the events are added", () =>
        {
            _ring.Trim();
            return adding.IsCompleted;
        });
    }
}
