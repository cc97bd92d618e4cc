namespace Chirps.SignalR.Remote;

/// <summary>The first byte of a frame. The numbers are on the wire.</summary>
internal enum FrameKind : byte
{
    // Messages for clients.
    ToAll = 1,
    ToGroup = 2,
    ToUser = 3,
    ToConnection = 4,

    // Calls to the instance of a connection. Each receiver replies.
    Join = 5,
    Leave = 6,
    Invoke = 7,

    /// <summary>The caller no longer waits for an <see cref="Invoke"/>.</summary>
    Cancel = 8,

    /// <summary>The sender has the connection, and has performed the call. Also the reply to a <see cref="ToConnection"/> that went to all instances.</summary>
    Done = 9,

    /// <summary>The sender has the connection, and the call has failed.</summary>
    Failed = 10,

    /// <summary>The sender does not have the connection.</summary>
    NotHere = 11,
}
