namespace Chirps.Silo.Commands;

/// <summary>One-line messages for files that cannot be read.</summary>
internal static class FileErrors
{
    private const int SecretCharactersMax = 4096;
    private const int InputOutputError = 5; // EIO
    private const int NoSpace = 28; // ENOSPC

    /// <summary>Whether an exception is caused by a file, not by a defect of the program.</summary>
    public static bool Is(Exception exception) => exception is IOException or UnauthorizedAccessException;

    /// <summary>Returns why a file could not be read. For a directory, .NET only reports that access is denied.</summary>
    public static string Explain(string path, Exception exception) => Directory.Exists(path) ? $"{path} is a directory, not a file" : exception.Message;

    /// <summary>Returns a problem as a sentence, followed by advice: on the disk if that has failed or is full, otherwise on the path.</summary>
    public static string WithAdvice(string problem, Exception exception, string pathAdvice)
        => $"{problem.TrimEnd('.')}. {(exception.HResult is InputOutputError or NoSpace ? "Check the disk and its free space." : pathAdvice)}";

    /// <summary>Returns the first line of a file that holds a secret, without surrounding white space.</summary>
    /// <param name="option">The option that names the file.</param>
    /// <param name="path">The file.</param>
    /// <param name="what">What the file holds, for messages: <c>the token</c>.</param>
    /// <exception cref="CommandException">The file cannot be read, or its first line is empty or longer than 4,096 characters.</exception>
    public static string SecretIn(string option, string path, string what)
    {
        try
        {
            using var reader = new StreamReader(path);
            var buffer = new char[SecretCharactersMax + 1];
            var read = reader.ReadBlock(buffer);
            var line = buffer.AsSpan(0, read);
            line = (line.IndexOfAny('\r', '\n') is var end and >= 0 ? line[..end] : line).Trim();
            return line.Length switch
            {
                0 => throw new CommandException(ExitCode.Usage, $"{option}: the first line of {path} is empty; it must be {what}"),
                > SecretCharactersMax => throw new CommandException(ExitCode.Usage, $"{option}: the first line of {path} is too long for {what}"),
                _ => line.ToString(),
            };
        }
        catch (Exception exception) when (Is(exception))
        {
            throw new CommandException(ExitCode.Usage, $"{option}: {Explain(path, exception)}");
        }
    }
}
