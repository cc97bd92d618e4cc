namespace Chirps.Simulation;

/// <summary>The kind of an event.</summary>
internal enum SimStepKind
{
    /// <summary>A datagram arrives.</summary>
    Deliver,

    /// <summary>The next deadline of a node is due.</summary>
    Wake,

    /// <summary>An action of the script runs.</summary>
    Script,
}
