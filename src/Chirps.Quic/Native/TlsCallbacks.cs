namespace Chirps.Quic.Native;

/// <summary><c>chirps_callbacks</c>: what the TLS library calls during a handshake.</summary>
internal unsafe struct TlsCallbacks
{
    /// <summary>Returns 1 if the peer's certificate chain is accepted, otherwise 0.</summary>
    public delegate* unmanaged[Cdecl]<NgCryptoRef*, byte*, nuint, int> Verify;

    /// <summary>Returns 1 if a first flight with early data was not seen before, otherwise 0.</summary>
    public delegate* unmanaged[Cdecl]<NgCryptoRef*, byte*, nuint, int> IsFresh;

    /// <summary>Receives a session ticket from the server, with which a later handshake resumes the session.</summary>
    public delegate* unmanaged[Cdecl]<NgCryptoRef*, byte*, nuint, void> Ticket;
}
