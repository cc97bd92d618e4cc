using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>What a start does with every damaged file of the node itself.</summary>
internal static partial class DamagedFile
{
    /// <summary>Suffix of the copy of a file that was replaced because of damage.</summary>
    public const string CopySuffix = ".damaged";

    /// <summary>Logs a finding, unless the file is intact.</summary>
    public static void Report(ILogger logger, FileFinding finding)
    {
        if (finding.Verdict != FileVerdict.Intact)
        {
            LogDamaged(logger, Path.GetFullPath(finding.Path), finding.Problem, finding.AtStart);
        }
    }

    /// <summary>Keeps what is left of a text file for the operator, before the file is replaced.</summary>
    /// <exception cref="IOException">The copy cannot be written.</exception>
    public static void KeepCopy(string path, string text) => PrivateFile.Write(path + CopySuffix, text);

    [LoggerMessage(2060, LogLevel.Warning, "{File} is damaged: {Problem}. {Consequence}")]
    private static partial void LogDamaged(ILogger logger, string file, string problem, string consequence);
}
