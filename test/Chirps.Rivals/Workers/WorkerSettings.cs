using System.Globalization;

namespace Chirps.Rivals.Workers;

/// <summary>The command line of a worker process.</summary>
/// <param name="System">The system that it uses. <see cref="WorkerProcess"/> lists them.</param>
/// <param name="Variant">The configuration of that system. Each client describes its variants.</param>
/// <param name="Index">Worker 0 sends and measures; the others receive.</param>
/// <param name="Directory">Holds certificates, data and logs.</param>
/// <param name="Ports">The port of each worker, or of each server if the system has servers.</param>
internal sealed record WorkerSettings(string System, string Variant, int Index, string Directory, int[] Ports)
{
    public const string DatabaseFile = "database.txt";

    /// <summary>The connection string of PostgreSQL.</summary>
    public string Database => File.ReadAllText(Path.Combine(Directory, DatabaseFile));

    public static WorkerSettings Parse(string[] arguments)
        => new(arguments[0], arguments[1], Number(arguments[2]), arguments[3], Array.ConvertAll(arguments[4..], Number));

    public string[] ToArguments() => [System, Variant, $"{Index}", Directory, .. Ports.Select(static port => $"{port}")];

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
