namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The session state of a client connection that VSR frames carry. The classic dialect does not use it.</summary>
/// <param name="clientId">A random, non-zero id, new for every connection.</param>
internal sealed class WireSession(UInt128 clientId)
{
    /// <summary>The client id.</summary>
    public UInt128 ClientId { get; } = clientId;

    /// <summary>The session id from the login; 0 before it.</summary>
    public ulong Session { get; set; }

    /// <summary>The highest metadata change number reported to this client. Later reads must reflect at least this change (0.12).</summary>
    public ulong MetadataNumber { get; set; }

    /// <summary>The number of the next request. In 0.11, only metadata changes and logouts advance it; in 0.12, every request after the login does.</summary>
    public ulong RequestNumber { get; set; } = 1;
}
