namespace Chirps.Quic.Native;

/// <summary><c>ngtcp2_crypto_conn_ref</c> with a handle appended: links a TLS session to its connection.</summary>
internal unsafe struct NgCryptoRef
{
    public delegate* unmanaged[Cdecl]<NgCryptoRef*, void*> GetConnection;
    public void* Connection;
    public nint Handle;
}
