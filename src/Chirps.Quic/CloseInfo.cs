namespace Chirps.Quic;

/// <summary>Why a connection ended.</summary>
/// <param name="Kind">How the connection ended, and by which side.</param>
/// <param name="Code">The application's or QUIC's error code; 0 when there is none.</param>
/// <param name="Reason">A text for people. If it comes from the peer, do not trust it.</param>
/// <param name="Refusal">Why a certificate was refused; with <see cref="CloseKind.PeerRefusedUs"/>, as reported by the peer.</param>
/// <param name="ClaimedPeer">The identity of the peer, or the one that a refused certificate claims; null when it claims none.</param>
public readonly record struct CloseInfo(CloseKind Kind, ulong Code, string Reason, PeerRefusal Refusal, TransportIdentity? ClaimedPeer)
{
    /// <summary>Whether the dial was meant for another node of the cluster. No certificate is at fault: a new node often gets the address of one that is gone.</summary>
    internal bool IsMisdirected => Refusal == PeerRefusal.WrongNode;
}
