using System.Text;
using System.Text.Unicode;

namespace Chirps.Silo.Commands.Shell;

/// <summary>Finds arguments that are not UTF-8. The runtime replaces their bytes, which would change a payload, or give two names the same value.</summary>
internal static class ArgumentEncoding
{
    private const string OriginalPath = "/proc/self/cmdline";

    /// <summary>Whether the arguments of this process have arrived unchanged. Only Linux has the original bytes to check.</summary>
    public static bool IsValid(string[] arguments) => Ascii.IsValid(string.Concat(arguments)) || !File.Exists(OriginalPath) || Utf8.IsValid(File.ReadAllBytes(OriginalPath));
}
