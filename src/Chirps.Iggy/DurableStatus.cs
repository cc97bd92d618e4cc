using Chirps.Engine.Membership;

namespace Chirps.Iggy.Durable;

/// <summary>The status of the durable server and the outbox, as seen by a node.</summary>
/// <param name="IsConnected">Whether the server is connected.</param>
/// <param name="Address">The address of the server, <c>host:port</c>; <see langword="null"/> while none is known.</param>
/// <param name="Host">The node that hosts the server; the default value for a configured server, or if there is none.</param>
/// <param name="Stream">The Iggy stream that contains the channels.</param>
/// <param name="Outbox">The messages that wait on this node's disk.</param>
public sealed record DurableStatus(bool IsConnected, string? Address, MemberId Host, string Stream, OutboxReport Outbox)
{
    /// <summary>Why the server cannot be used, and the effect on messages sent now; <see langword="null"/> if it can be used.</summary>
    public string? Problem { get; init; }

    /// <summary>Why a crash of the server may lose messages whose receipt says <c>Persisted</c>; <see langword="null"/> if no such reason is known.</summary>
    public string? Caveat { get; init; }

    /// <summary>Whether the server is connected, or the outbox has space left.</summary>
    public bool IsReady => IsConnected || Outbox.HasRoom;

    internal bool IsPostgres { get; init; }
}

/// <summary>The content and the limits of the outbox.</summary>
/// <param name="Messages">The number of messages.</param>
/// <param name="Bytes">Their size in bytes.</param>
/// <param name="MessagesMax">The maximum number of messages.</param>
/// <param name="BytesMax">The maximum size in bytes.</param>
public sealed record OutboxReport(int Messages, long Bytes, int MessagesMax, long BytesMax)
{
    /// <summary>The number of queued messages that the server has rejected for good, and that are kept as files in <see cref="RefusedDirectory"/>.</summary>
    public int Refused { get; init; }

    /// <summary>The directory with the rejected messages; <see langword="null"/> if there are none.</summary>
    public string? RefusedDirectory { get; init; }

    /// <summary>Whether the outbox has space for another small message.</summary>
    public bool HasRoom => Messages < MessagesMax && Bytes < BytesMax;
}
