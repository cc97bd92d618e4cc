namespace Chirps.Iggy.Client;

/// <summary>The reason why a call to a server failed.</summary>
public enum IggyFailure
{
    /// <summary>
    /// The server responded with an error. The request had no effect, unless
    /// <see cref="IggyException.MayHaveTakenEffect"/> is set.
    /// </summary>
    Refused,

    /// <summary>The client was not connected by the deadline. Nothing was sent.</summary>
    NotConnected,

    /// <summary>The connection was lost before the response arrived.</summary>
    ConnectionLost,

    /// <summary>The deadline passed before the response arrived.</summary>
    DeadlinePassed,

    /// <summary>The response of the server is invalid.</summary>
    Malformed,
}
