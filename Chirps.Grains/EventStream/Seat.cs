namespace Chirps.Grains.EventStream;

/// <summary>What a stream knows about one of its subscriptions. Only the stream changes it, with its lock held.</summary>
internal sealed class Seat
{
    public Seat(ActiveStream stream, Subscription subscription)
    {
        (Subscription, IsClient) = (subscription, subscription.Grain.IsClient());
        Pump = new Pump(stream, this);
    }

    public Pump Pump { get; }

    public bool IsClient { get; }

    /// <summary>Changes when another subscription continues this one, or its cluster ends.</summary>
    public Subscription Subscription { get; set; }

    /// <summary>The group must not pass this offset.</summary>
    public ulong Owed { get; set; }

    public PumpPlace? Place { get; set; }

    public PumpState State { get; set; }

    public bool IsRunning { get; set; }

    public bool IsWaiting { get; set; }

    public bool IsRemoved { get; set; }
}

/// <summary>The position of a subscriber. It matters until the group has passed the message at an offset.</summary>
internal readonly record struct PumpPlace(EventPosition Next, ulong Until);
