using System.Runtime.InteropServices;

namespace Chirps.Quic.Native;

/// <summary>Loads the native library: ngtcp2 and OpenSSL, built by <c>eng/quic/build.sh</c> for each processor architecture.</summary>
internal static class NativeLibraries
{
    /// <summary>The name that the imports use.</summary>
    public const string Name = "libchirps_quic.so";

    /// <summary>The environment variable that selects the library: <see cref="Bundled"/>, <see cref="OfMachine"/>, or the path of a file.</summary>
    private const string Choice = "CHIRPS_QUIC_NATIVES";

    /// <summary>The library in the package; the default.</summary>
    private const string Bundled = "bundled";

    /// <summary>A library that the system's loader finds, otherwise that of the package. In 0.2.0 this selected the machine's ngtcp2 and GnuTLS.</summary>
    private const string OfMachine = "system";

    private static nint _library;

    /// <summary>Loads the library and directs the imports of this assembly to it. Call it once, before the first import.</summary>
    /// <exception cref="QuicUnavailableException">There is no library for this platform, or it cannot be loaded.</exception>
    public static void Load()
    {
        var choice = Environment.GetEnvironmentVariable(Choice) ?? "";
        if (choice != OfMachine || !NativeLibrary.TryLoad(Name, out _library))
        {
            _library = Load(choice);
        }

        NativeLibrary.SetDllImportResolver(typeof(NativeLibraries).Assembly, (name, _, _) => name == Name ? _library : 0);
    }

    /// <summary>Returns the address of a function in the library.</summary>
    public static nint Export(string symbol) => NativeLibrary.GetExport(_library, symbol);

    private static nint Load(string choice)
    {
        if (choice is not ("" or Bundled or OfMachine) && !choice.Contains('/', StringComparison.Ordinal))
        {
            throw new QuicUnavailableException($"{Choice} is '{choice}'; it takes {Bundled}, {OfMachine} or the path of {Name}.");
        }

        var file = choice.Contains('/', StringComparison.Ordinal) ? choice : Folders().Select(folder => Path.Combine(folder, Name)).FirstOrDefault(File.Exists)
            ?? throw new QuicUnavailableException(
                $"There is no {Name} for {RuntimeInformation.RuntimeIdentifier} beside the program. The package Chirps.Quic has one for Linux on x64 and arm64. "
                    + "A checkout builds it on Linux, with the tools that README.md names.");
        try
        {
            return NativeLibrary.Load(file);
        }
        catch (Exception e) when (e is DllNotFoundException or BadImageFormatException)
        {
            throw new QuicUnavailableException($"{file} cannot be loaded: {e.Message}", e);
        }
    }

    /// <summary>The folders that can hold the library: the host's own list (a package's <c>runtimes/RID/native</c>), the program's folder, and the output of a build from source.</summary>
    private static IEnumerable<string> Folders() =>
    [
        .. (AppContext.GetData("NATIVE_DLL_SEARCH_DIRECTORIES") as string ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries),
        AppContext.BaseDirectory,
        Path.Combine(AppContext.BaseDirectory, "runtimes", RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? "linux-arm64" : "linux-x64", "native"),
    ];
}
