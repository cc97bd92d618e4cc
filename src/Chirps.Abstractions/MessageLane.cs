namespace Chirps;

/// <summary>The numbers of the lanes between two nodes, for <see cref="SendOptions.Lane"/>. Messages in different lanes do not block each other.</summary>
public static class MessageLane
{
    /// <summary>For small messages that others wait for, such as consensus. Has priority over everything else on the connection.</summary>
    public const int Urgent = 0;

    /// <summary>For large transfers, such as snapshots. Uses the bandwidth that the data lanes leave, and at least a fifth.</summary>
    public const int Bulk = 1;

    /// <summary>The first of the <c>Backends:Quic:DataLanes</c> data lanes. Messages without an explicit lane use a data lane chosen by their topic.</summary>
    public const int FirstData = 2;
}
