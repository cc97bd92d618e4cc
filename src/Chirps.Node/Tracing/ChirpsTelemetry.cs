namespace Chirps.Node;

/// <summary>The names by which exporters select the telemetry of nodes.</summary>
public static class ChirpsTelemetry
{
    /// <summary>The name of the meter of each node. The tags <c>chirps.cluster</c> and <c>chirps.node</c> identify the node.</summary>
    public const string MeterName = "Chirps";

    /// <summary>The name of the activity source for sends, deliveries and accusations.</summary>
    public const string SourceName = "Chirps";
}
