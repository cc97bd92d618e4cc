using System.Text.Json;
using Chirps.Node;

namespace Chirps.Hosting.Configuration;

/// <summary>Creates the error for a JSON file that cannot be read.</summary>
internal static class JsonFault
{
    /// <param name="path">The file.</param>
    /// <param name="exception">The exception of its reader.</param>
    /// <returns>An exception with the file, the line if known, and the reason.</returns>
    public static MeshConfigurationException Of(string path, Exception exception)
    {
        if (exception is IOException or UnauthorizedAccessException)
        {
            return new MeshConfigurationException(Path.GetFileName(path), $"cannot be read: {exception.Message}", exception);
        }

        var cause = exception.GetBaseException();
        var where = cause is JsonException { LineNumber: { } line } ? $"{Path.GetFileName(path)}, line {line + 1}" : Path.GetFileName(path);
        if (cause.Message.Contains("invalid JSON literal", StringComparison.Ordinal))
        {
            // This message of .NET quotes the rest of the file, with any secrets in it.
            return new MeshConfigurationException(where, "is not valid JSON: put text in quotes; only true, false, null and numbers have none");
        }

        return new MeshConfigurationException(where, $"is not valid JSON: {cause.Message.Split(" Path:")[0].Split(" LineNumber:")[0]}", exception);
    }
}
