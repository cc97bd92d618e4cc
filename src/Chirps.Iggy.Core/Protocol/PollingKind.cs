namespace Chirps.Iggy.Protocol;

/// <summary>Where a poll starts.</summary>
public enum PollingKind : byte
{
    /// <summary>Starts at an offset.</summary>
    Offset = 1,

    /// <summary>Starts at the first message that the broker stored at or after a point in time.</summary>
    Timestamp = 2,

    /// <summary>Starts at the oldest retained message.</summary>
    First = 3,

    /// <summary>Returns the newest messages.</summary>
    Last = 4,

    /// <summary>Starts after the stored offset of the consumer.</summary>
    Next = 5,
}
