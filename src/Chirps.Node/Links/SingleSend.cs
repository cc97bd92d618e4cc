namespace Chirps.Node.Links;

/// <summary>The result of sending a best-effort message on a separate stream.</summary>
internal enum SingleSend
{
    /// <summary>The message was sent.</summary>
    Sent,

    /// <summary>The message was sent, and an older one was abandoned to make room.</summary>
    ReplacedOldest,

    /// <summary>The message was dropped.</summary>
    Dropped,
}
