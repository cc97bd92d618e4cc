using Chirps.Iggy.Client;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Adapter;

/// <summary>Remembers the servers that an Iggy cluster has listed, so that a node finds the cluster after a restart while the configured servers are down. Thread-safe.</summary>
/// <param name="path">The file: the configured servers in the first line, then one listed server in each line.</param>
/// <param name="configured">The servers in the settings. A list that was stored for other ones belongs to another cluster.</param>
/// <param name="log">The logger.</param>
internal sealed partial class KnownServers(string path, IggyClientOptions configured, ILogger log)
{
    private readonly Lock _gate = new();
    private readonly string _key = string.Join(',', configured.OtherServers.Prepend(IggyUrl.FormatServer(configured.Host, configured.Port)));
    private string[] _stored = [];

    /// <summary>Returns the stored servers, each <c>host:port</c>; none if the file is missing or damaged.</summary>
    public string[] Read()
    {
        try
        {
            var file = CheckedFile.Load(path, IsReleased);
            if (file.IsDamaged)
            {
                LogFailed(log, path, file.Problem);
            }

            var lines = file.Text.Split('\n');
            var servers = lines.FirstOrDefault() == _key ? lines[1..] : [];
            Array.ForEach(servers, static server => _ = IggyUrl.ParseServer(server));
            return _stored = servers;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException)
        {
            LogFailed(log, path, exception.Message);
            return [];
        }
    }

    /// <summary>Stores the servers if they have changed. Does not throw.</summary>
    public void Write(string[] servers)
    {
        lock (_gate)
        {
            if (servers.AsSpan().SequenceEqual(_stored))
            {
                return;
            }

            // Set before writing, so that a full disk is reported once and not at each listing.
            _stored = servers;
            try
            {
                CheckedFile.Write(path, string.Join('\n', servers.Prepend(_key)));
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                LogFailed(log, path, exception.Message);
            }
        }
    }

    /// <summary>Checks the file if it exists.</summary>
    public static IEnumerable<FileFinding> Check(string path)
        => File.Exists(path) ? [CheckedFile.Read(path, IsReleased).ToFinding(path, FileVerdict.Repairable, "The node asks the servers in Backends:Iggy:Url for the list")] : [];

    private static bool IsReleased(string text) => Array.TrueForAll(text.Split('\n'), static line => line.Contains(':'));

    [LoggerMessage(3205, LogLevel.Warning, "The list of the Iggy cluster's servers in {Path} cannot be used. At a start, this node needs one of the servers in Backends:Iggy:Url: {Why}")]
    private static partial void LogFailed(ILogger logger, string path, string why);
}
