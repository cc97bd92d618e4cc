using System.Runtime.InteropServices;

namespace Chirps.Quic;

/// <summary>What <see cref="TransportProvider.Auto"/> chose up to 0.2.0, whose ngtcp2 needed GnuTLS, x64 and glibc 2.34.</summary>
/// <remarks>ngtcp2 and System.Net.Quic are not compatible. A mesh is upgraded node by node, so nodes that used System.Net.Quic keep using it until
/// their operator changes it.</remarks>
internal static partial class FormerProvider
{
    private static readonly Version _glibcNeeded = new(2, 34);

    /// <summary>Whether ngtcp2 did not run on this machine then, so that System.Net.Quic was used.</summary>
    /// <remarks>Read only where System.Net.Quic is available.</remarks>
    public static bool WasSystem => _wasSystem.Value;

    private static readonly Lazy<bool> _wasSystem = new(() => WasSystemOn(RuntimeInformation.ProcessArchitecture, ReadGlibcVersion(), HasLibrariesOfMachine()));

    /// <param name="processor">The architecture of this process.</param>
    /// <param name="glibc">The version of glibc; null with another C library.</param>
    /// <param name="hasLibrariesOfMachine">Whether ngtcp2 with GnuTLS is installed, which was used when the package's own library did not load.</param>
    internal static bool WasSystemOn(Architecture processor, Version? glibc, bool hasLibrariesOfMachine)
        => !hasLibrariesOfMachine && (processor != Architecture.X64 || glibc == null || glibc < _glibcNeeded);

    private static bool HasLibrariesOfMachine()
    {
        if (!NativeLibrary.TryLoad("libngtcp2_crypto_gnutls.so.8", out var library))
        {
            return false;
        }

        NativeLibrary.Free(library);
        return true;
    }

    private static Version? ReadGlibcVersion()
    {
        try
        {
            return Version.TryParse(Marshal.PtrToStringUTF8(GlibcVersion()), out var version) ? version : null;
        }
        catch (Exception e) when (e is EntryPointNotFoundException or DllNotFoundException)
        {
            return null; // musl
        }
    }

    [LibraryImport("libc", EntryPoint = "gnu_get_libc_version")]
    private static partial nint GlibcVersion();
}
