using System.Security.Cryptography.X509Certificates;
using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <summary>Confirms valid chains with the native library, if the process has loaded it. Any thread.</summary>
/// <remarks>The platform's chain engine first loads all authorities of the system. That takes up to 0.2 s of processor time, in which the protocol loop would answer no probe.</remarks>
internal static unsafe class NativeChains
{
    /// <summary>Whether a server's chain has no problem at a time. If this returns <see langword="false"/>, the chain may still be valid.</summary>
    public static bool Confirms(X509Certificate2Collection presented, X509Certificate2Collection authorities, DateTimeOffset time)
    {
        // The library knows only the present time, so it gets only certificates that are also valid at the given one.
        return LayoutCheck.HasPassed && presented.All(IsCurrent) && Verify(Pack(presented), [.. authorities.Where(IsCurrent)]);

        bool IsCurrent(X509Certificate2 certificate) => certificate.NotBefore.ToUniversalTime() <= time && time <= certificate.NotAfter.ToUniversalTime();
    }

    private static byte[] Pack(X509Certificate2Collection chain) => [.. chain.SelectMany(static one => BitConverter.GetBytes(one.RawDataMemory.Length).Concat(one.RawData))];

    private static bool Verify(byte[] chain, X509Certificate2Collection authorities)
    {
        void* credentials;
        TlsCallbacks callbacks = default;
        if (authorities.Count == 0 || TlsLibrary.NewCredentials(&credentials, &callbacks, alpn: "unused", resumption: default, authorities.ExportCertificatePems(), certificate: null, key: null) != 0)
        {
            return false;
        }

        fixed (byte* data = chain)
        {
            var problems = TlsLibrary.Verify(credentials, data, (nuint)chain.Length, 0);
            TlsLibrary.FreeCredentials(credentials);
            return problems == ChainProblems.None;
        }
    }
}
