using Chirps.Tests.Architecture;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Quic;

/// <summary>A test of the native library for one platform. It is skipped if the library was not built or cannot run on this machine.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class SmokeFactAttribute : FactAttribute
{
    private static readonly string[] _processors = ["x64", "arm64"];

    /// <param name="processor"><c>x64</c> or <c>arm64</c>.</param>
    /// <param name="needs">The programs that the test needs, such as an emulator or a loader, by name or by path.</param>
    public SmokeFactAttribute(string processor, params string[] needs)
    {
        if (!File.Exists(Path.Combine(FolderOf(processor), "smoke")))
        {
            Skip = $"The library was not built: eng/quic/build.sh {processor} {Path.GetRelativePath(Repository.Root, FolderOf(processor))}";
        }
        else if (needs.FirstOrDefault(static program => !File.Exists(program) && ExternalProgram.Find(program) == null) is { } missing)
        {
            Skip = $"{missing} is not on this machine.";
        }
    }

    /// <summary>The processors whose library was built.</summary>
    public static IEnumerable<string> Built => _processors.Where(static processor => Directory.Exists(FolderOf(processor)));

    public static string FolderOf(string processor) => Path.Combine(Repository.Root, "artifacts", "natives", $"linux-{processor}");
}
