using Chirps.Engine.Messaging;

namespace Chirps.Node.Links;

/// <summary>The lanes between two nodes, and the priorities by which they share a connection.</summary>
internal static class MessageLanes
{
    /// <summary>The lane for small messages that other work waits for: consensus, membership. It has the highest priority.</summary>
    public const int Urgent = 0;

    /// <summary>The lane for large transfers that are not urgent: snapshots.</summary>
    public const int Bulk = 1;

    /// <summary>The first data lane. Messages are assigned to data lanes by topic.</summary>
    public const int FirstData = 2;

    /// <summary>The maximum number of data lanes that the wire format can address.</summary>
    public const int DataMax = FrameCodec.LanesMax - FirstData;

    /// <summary>The priority of single messages on their own streams: below all lanes.</summary>
    public const int SinglePriority = 6;

    private const int DataPriority = 2;
    private const int BulkPriority = 4;

    /// <summary>The priority of the acknowledgements of all lanes but the urgent one. They are small, and the sender's window waits for them.</summary>
    private const int AcknowledgePriority = 1;

    /// <summary>Returns the transport's priority for the messages of a lane. Together, the data lanes get four times the share of the bulk lane.</summary>
    public static int PriorityOf(int lane) => lane switch
    {
        Urgent => 0,
        Bulk => BulkPriority,
        _ => DataPriority,
    };

    /// <summary>Returns the transport's priority for the acknowledgements of a lane.</summary>
    public static int AcknowledgePriorityOf(int lane) => lane == Urgent ? 0 : AcknowledgePriority;

    /// <summary>Returns the data lane of a topic. It is constant within a process, so messages of one topic keep their order.</summary>
    public static int OfTopic(string topic, int dataLanes)
        => dataLanes == 1 ? FirstData : FirstData + (int)((uint)topic.GetHashCode(StringComparison.Ordinal) % (uint)dataLanes);
}
