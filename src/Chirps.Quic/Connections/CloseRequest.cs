namespace Chirps.Quic;

/// <summary>A close requested by this side.</summary>
/// <param name="Code">An application or transport error code.</param>
/// <param name="Reason">Sent to the peer.</param>
/// <param name="IsTransport">Whether <paramref name="Code"/> is a transport error code.</param>
internal sealed record CloseRequest(ulong Code, string Reason, bool IsTransport);
