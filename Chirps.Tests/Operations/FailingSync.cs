using Chirps.Silo.Commands;

namespace Chirps.Tests.Operations;

/// <summary>Runs the program under strace, which makes its syncs fail.</summary>
internal static class FailingSync
{
    /// <summary>Runs a command. With a path, only the syncs of that file or directory fail.</summary>
    public static async Task<(int Code, string Output)> RunAsync(string error, string? path, params string[] arguments)
    {
        string[] failing = ["-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fsync,fdatasync", "-e", $"inject=fsync,fdatasync:error={error}"];
        string[] only = path is null ? [] : ["-P", path];
        return await ExternalProgram.RunAsync("strace", "", [.. failing, .. only, "dotnet", typeof(ExitCode).Assembly.Location, .. arguments]);
    }
}
