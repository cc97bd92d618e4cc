namespace Chirps.Grains.EventStream;

/// <summary>The delivery of the message at an offset to a subscriber that was slow or has failed.</summary>
internal sealed record Stall(Subscriber Subscriber, ulong Offset, Task Delivery)
{
    /// <summary>Whether the subscriber has handled the message by now.</summary>
    public bool IsOver => Delivery.IsCompletedSuccessfully;
}
