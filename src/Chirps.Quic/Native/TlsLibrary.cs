using System.Runtime.InteropServices;
using System.Text;

namespace Chirps.Quic.Native;

/// <summary>TLS for QUIC: the functions of <c>eng/quic/tls.c</c>, over OpenSSL.</summary>
internal static unsafe partial class TlsLibrary
{
    // Errors of NewCredentials.
    public const int BadAuthorities = -1;
    public const int BadCertificate = -2;

    /// <summary>Returns the library's description of the last error on this thread.</summary>
    public static string DescribeError()
    {
        const int TextMax = 256;
        var text = stackalloc byte[TextMax];
        Error(text, TextMax);
        return Marshal.PtrToStringUTF8((nint)text)!;
    }

    /// <summary>Creates credentials. Free them after the last session that uses them.</summary>
    /// <returns>0, or an error code.</returns>
    public static int NewCredentials(void** credentials, TlsCallbacks* callbacks, string alpn, Resumption resumption, string authorities, string? certificate, string? key)
    {
        var authorityBytes = Encoding.UTF8.GetBytes(authorities);
        var certificateBytes = certificate == null ? [] : Encoding.UTF8.GetBytes(certificate);
        var keyBytes = key == null ? [] : Encoding.UTF8.GetBytes(key);
        try
        {
            fixed (byte* name = Encoding.ASCII.GetBytes(alpn + "\0"), authorityData = authorityBytes, certificateData = certificateBytes, keyData = keyBytes)
            {
                return CredentialsNew(
                    credentials, callbacks, name, (int)resumption, authorityData, (nuint)authorityBytes.Length,
                    certificateData, (nuint)certificateBytes.Length, keyData, (nuint)keyBytes.Length);
            }
        }
        finally
        {
            System.Security.Cryptography.CryptographicOperations.ZeroMemory(keyBytes);
        }
    }

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_version")]
    public static partial byte* Version();

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_credentials_free")]
    public static partial void FreeCredentials(void* credentials);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_verify")]
    public static partial ChainProblems Verify(void* credentials, byte* chain, nuint length, int peerIsClient);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_replace_ticket_key")]
    public static partial int ReplaceTicketKey(void* credentials);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_new")]
    public static partial void* New(void* credentials, void* connection, int isServer, NgCryptoRef* reference, byte* resumed, nuint resumedLength);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_free")]
    public static partial void Free(void* session, void* connection);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_is_our_protocol")]
    public static partial int IsOurProtocol(void* session);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_resumed")]
    public static partial int Resumed(void* session);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_chain")]
    public static partial byte* Chain(void* session, nuint* length);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_give_ticket")]
    public static partial int GiveTicket(void* session);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_error")]
    private static partial void Error(byte* text, nuint length);

    [LibraryImport(NativeLibraries.Name, EntryPoint = "chirps_tls_credentials_new")]
    private static partial int CredentialsNew(
        void** credentials, TlsCallbacks* callbacks, byte* alpn, int resumption, byte* authorities, nuint authoritiesLength, byte* certificate, nuint certificateLength, byte* key, nuint keyLength);
}
