using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using NetConnection = System.Net.Quic.QuicConnection;

namespace Chirps.Quic.SystemQuic;

/// <summary>The native library behind System.Net.Quic.</summary>
[SupportedOSPlatform("linux")]
[SupportedOSPlatform("macos")]
[SupportedOSPlatform("windows")]
internal static partial class SystemLibrary
{
    private const string Name = "System.Net.Quic";

    /// <summary>Whether System.Net.Quic can be used on this machine.</summary>
    public static bool IsSupported => NetConnection.IsSupported;

    /// <summary>Returns the library's name, with the version of msquic if it is known. The framework does not publish it, so it may be missing.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Without the property, the version is left out.")]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Without the property, the version is left out.")]
    public static string Describe()
    {
        var library = typeof(NetConnection).Assembly.GetType("System.Net.Quic.MsQuicApi")?
            .GetProperty("MsQuicLibraryVersion", BindingFlags.Static | BindingFlags.NonPublic)?.GetValue(null) as string;
        var version = VersionPattern().Match(library ?? string.Empty);
        return version.Success ? $"{Name} (msquic {version.Value})" : Name;
    }

    [GeneratedRegex(@"\d+\.\d+\.\d+")]
    private static partial Regex VersionPattern();
}
