namespace Chirps.Iggy.Protocol;

/// <summary>The protocol family of an Iggy server. The families are incompatible with each other.</summary>
public enum IggyDialect
{
    /// <summary>Detected when connecting.</summary>
    Auto,

    /// <summary>Servers 0.7 and 0.8.</summary>
    Classic,

    /// <summary>Servers 0.9 (protocol 0.11.0) and 0.10 (protocols 0.12.0 to 0.12.2). The exact version is negotiated at login.</summary>
    Vsr,
}
