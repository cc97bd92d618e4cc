namespace Chirps.Quic;

/// <summary>The source of the next piece of a packet.</summary>
internal enum LaneTurn
{
    /// <summary>The stream whose turn it is, or no application data when there is none.</summary>
    Stream,

    /// <summary>The queue of probe datagrams.</summary>
    Probe,

    /// <summary>The queue of data datagrams.</summary>
    Data,
}
