using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using Chirps.Tests.Architecture;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Deploy;

/// <summary>Runs <c>eng/quic/build.sh</c> with an empty cache. All addresses point to a closed loopback port unless a test changes them.</summary>
internal sealed partial class BuildScript : IDisposable
{
    private const string Prefix = "native library: ";

    private static readonly string _folder = Path.Combine(Repository.Root, "eng", "quic");

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-build-").FullName;

    /// <summary>Bound without listening, so that it refuses connections and no other test gets its port.</summary>
    private readonly Socket _closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public BuildScript()
    {
        _closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Variables = new()
        {
            ["PATH"] = Environment.GetEnvironmentVariable("PATH")!,
            ["XDG_CACHE_HOME"] = PathOf("cache"),
            ["MIRROR"] = $"http://{_closed.LocalEndPoint}",
            ["UPSTREAM"] = $"http://{_closed.LocalEndPoint}",
        };
    }

    /// <summary>The processor of this machine, as the script names it.</summary>
    public static string Processor => RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant();

    /// <summary>The name of the archive that the script fetches first.</summary>
    public static string FirstArchive => $"ngtcp2-{Ngtcp2Version().Match(File.ReadAllText(Path.Combine(_folder, "sources.sh"))).Groups[1].Value}.tar.xz";

    /// <summary>The whole environment of the script.</summary>
    public Dictionary<string, string> Variables { get; }

    public string PathOf(string name) => Path.Combine(_directory, name);

    /// <summary>Leaves one of <c>curl</c> and <c>wget</c> on the script's PATH.</summary>
    public void DownloadWith(string client) => Hide(client == "curl" ? "wget" : "curl");

    /// <summary>Replaces the script's PATH by a folder with links to all other programs.</summary>
    public void Hide(params string[] programs)
    {
        var files = Variables["PATH"].Split(Path.PathSeparator).Where(Directory.Exists).SelectMany(Directory.GetFiles);
        var links = Directory.CreateDirectory(PathOf("bin")).FullName;
        foreach (var file in files.DistinctBy(Path.GetFileName).ExceptBy(programs, Path.GetFileName))
        {
            File.CreateSymbolicLink(Path.Combine(links, Path.GetFileName(file)), file);
        }

        Variables["PATH"] = links;
    }

    /// <summary>Runs the script, by default for the processor of this machine.</summary>
    /// <returns>Its exit code, and its last line without the prefix.</returns>
    public async Task<(int Code, string Reason)> RunAsync(string? processor = null)
    {
        var (code, output) = await ExternalProgram.RunAsync(
            "env", "", ["-i", .. Variables.Select(static variable => $"{variable.Key}={variable.Value}"), "bash", Path.Combine(_folder, "build.sh"), processor ?? Processor, PathOf("out")]);

        var last = output.TrimEnd('\n').Split('\n')[^1];
        Assert.StartsWith(Prefix, last, StringComparison.Ordinal);
        return (code, last[Prefix.Length..]);
    }

    public void Dispose()
    {
        _closed.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [GeneratedRegex(@"ngtcp2\)\s+version=(\S+)")]
    private static partial Regex Ngtcp2Version();
}
