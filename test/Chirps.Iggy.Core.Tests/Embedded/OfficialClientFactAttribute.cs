using System.Runtime.InteropServices;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>
/// A test that runs a program built with an official client of protocol 0.12. The repository has no source of that program, so the test
/// runs only with a prepared copy.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class OfficialClientFactAttribute : FactAttribute
{
    public OfficialClientFactAttribute()
    {
        if (!File.Exists(Archive))
        {
            Skip = "It needs a program built with the Rust SDK of Iggy, as peers/iggy-client-0.12.xz in the folder that CHIRPS_PREPARED names.";
        }
        else if (!OperatingSystem.IsLinux() || RuntimeInformation.OSArchitecture != System.Runtime.InteropServices.Architecture.X64)
        {
            Skip = "The official client is compiled for Linux on x64.";
        }
        else if (ExternalProgram.Find("xz") is null)
        {
            Skip = "There is no xz on this machine to unpack the official client with.";
        }
    }

    public static string Archive { get; } = Path.Combine(Environment.GetEnvironmentVariable("CHIRPS_PREPARED") ?? "", "peers", "iggy-client-0.12.xz");
}
