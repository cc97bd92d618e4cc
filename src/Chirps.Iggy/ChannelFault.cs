namespace Chirps.Iggy.Durable;

/// <summary>Why an operation on a channel failed.</summary>
public enum ChannelFault
{
    /// <summary>No durable server is known.</summary>
    NoServer,

    /// <summary>The server did not answer, or was replaced by another one in the meantime.</summary>
    Unavailable,

    /// <summary>The channel does not exist.</summary>
    UnknownChannel,

    /// <summary>The channel has no such partition.</summary>
    UnknownPartition,

    /// <summary>The request was refused. The message contains the reason, or the server's error code.</summary>
    Refused,

    /// <summary>The channel has no such group.</summary>
    UnknownGroup,

    /// <summary>The state of the channel or the group does not allow the change. Nothing was changed, and the message says what to do.</summary>
    Conflict,
}
