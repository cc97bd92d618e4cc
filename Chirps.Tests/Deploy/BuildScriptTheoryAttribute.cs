using Chirps.Tests.Operations;

namespace Chirps.Tests.Deploy;

/// <summary>A test of the native library's build script. It is skipped on a machine that lacks the script's tools or one of its two download clients.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class BuildScriptTheoryAttribute : TheoryAttribute
{
    private static readonly string[] _programs = ["gcc", "perl", "xz", "curl", "wget"];

    public BuildScriptTheoryAttribute()
    {
        if (!OperatingSystem.IsLinux())
        {
            Skip = "The native library is built only on Linux.";
        }
        else if (_programs.FirstOrDefault(static program => ExternalProgram.Find(program) is null) is { } program)
        {
            Skip = $"{program} is not on this machine.";
        }
    }
}
