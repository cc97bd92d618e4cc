using System.ComponentModel;

namespace Chirps.Silo.Commands;

/// <summary>Finds the file of a program that the user has named. <c>Process.Start</c> would prefer a file in the working directory, which another user may have put there.</summary>
internal static class ProgramPath
{
    private const int NoSuchFile = 2; // ENOENT
    private const int UnknownFormat = 8; // ENOEXEC
    private const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>Searches <c>PATH</c>, then the working directory. A name with a directory is not searched.</summary>
    /// <param name="program">The name or the path.</param>
    /// <param name="error">Receives a warning if the program is only in the working directory.</param>
    /// <exception cref="CommandException">There is no such program.</exception>
    public static string Find(string program, TextWriter error)
    {
        if (Path.GetFileName(program) != program)
        {
            return Path.Combine(".", program);
        }

        var directories = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);
        if (directories.SelectMany(directory => FilesIn(directory, program)).FirstOrDefault(IsProgram) is { } found)
        {
            return found;
        }

        var local = FilesIn(".", program).FirstOrDefault(IsProgram) ?? throw new CommandException(ExitCode.Usage, $"{program}: no such program in PATH or in the working directory");
        error.Warn($"{program} is not in PATH, so {local} is used");
        return local;
    }

    /// <summary>Whether a path that <see cref="Find"/> has returned is that of an executable file.</summary>
    public static bool CanRun(string path) => FilesIn(".", path).Any(IsProgram);

    /// <summary>Returns why a program did not start. The system reports a missing interpreter as if the script were missing.</summary>
    public static string ExplainFailure(string path, int error) => error switch
    {
        NoSuchFile when IsProgram(path) => "its interpreter does not exist. Check the path after #! in its first line, and that its lines end with LF, not CRLF",
        UnknownFormat when !OperatingSystem.IsWindows() => "it is not a program for this system. A script must start with a line such as #!/bin/sh",
        _ => new Win32Exception(error).Message,
    };

    private static string[] FilesIn(string directory, string program)
    {
        var path = Path.Combine(directory, program);
        return OperatingSystem.IsWindows() ? [$"{path}.exe", path] : [path];
    }

    private static bool IsProgram(string path)
    {
        try
        {
            return File.Exists(path) && (OperatingSystem.IsWindows() || (File.GetUnixFileMode(path) & Executable) != 0);
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            return false; // a symbolic link to nothing
        }
    }
}
