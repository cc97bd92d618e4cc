namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Detects the dialect from the first bytes of a connection.</summary>
internal static class DialectDetection
{
    /// <summary>Number of bytes a server must receive before it can detect the dialect.</summary>
    public const int BytesNeeded = 8;

    /// <summary>Returns the dialect of a client. VSR headers begin with zeros, a classic request with a length of at least 4.</summary>
    /// <param name="received">At least the first <see cref="BytesNeeded"/> bytes from the client.</param>
    public static IIggyDialect OfClient(ReadOnlySpan<byte> received)
        // Checks eight bytes, not only the length: a malformed classic request may begin with four zeros.
        => received[..BytesNeeded].ContainsAnyExcept((byte)0) ? ClassicDialect.Instance : VsrDialect.Instance;

    /// <summary>Whether a server responded to a VSR ping with a VSR frame. A rejection counts too.</summary>
    /// <param name="received">The first bytes from the server.</param>
    public static bool IsVsr(ReadOnlySpan<byte> received)
        => received.Length >= VsrFrames.HeaderBytes && !received[..BytesNeeded].ContainsAnyExcept((byte)0) && received[VsrFrames.KindAt] is (VsrFrames.ReplyKind or VsrFrames.EvictionKind);
}
