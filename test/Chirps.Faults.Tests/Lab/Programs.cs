using Chirps.Tests.Architecture;

namespace Chirps.Faults.Lab;

/// <summary>The command lines of the programs that the suite starts.</summary>
internal static class Programs
{
    private static readonly string _dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";

    public static string[] Chirps { get; } = [_dotnet, Built("Chirps.Silo")];

    public static string[] Worker { get; } = [_dotnet, Built("Chirps.Faults.Worker")];

    /// <summary>The worker with the libraries of the last release.</summary>
    public static string[] ReleasedWorker { get; } = [_dotnet, Path.Combine(Repository.Root, "artifacts", "released", "worker", "Chirps.Faults.Worker.dll")];

    public static bool IsInstalled(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, program)));

    private static string Built(string project)
    {
        var own = new DirectoryInfo(AppContext.BaseDirectory);
        return Path.Combine(own.Parent!.Parent!.FullName, project, own.Name, $"{project}.dll");
    }
}
