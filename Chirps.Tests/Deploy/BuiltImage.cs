using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using Chirps.Tests.Architecture;

namespace Chirps.Tests.Deploy;

/// <summary>
/// Builds an image from its Dockerfile, line by line, without Docker. Unsupported lines are an error. A <see cref="MinimalRoot"/> replaces Debian's image,
/// and with this machine's .NET also Microsoft's images.
/// </summary>
internal sealed partial class BuiltImage : IDisposable
{
    /// <summary>Leaves out the SDK, which the runtime image does not have.</summary>
    private static readonly string[] _withoutSdk = ["--exclude=./sdk", "--exclude=./sdk-manifests", "--exclude=./packs", "--exclude=./templates", "--exclude=./metadata"];

    private static readonly string _dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));

    private readonly Dictionary<string, LayeredRoot> _stages = [];
    private readonly Dictionary<string, string> _environment = [];
    private LayeredRoot _root = null!;
    private string _folder = "/";
    private string _user = "root";
    private string[] _entry = [];
    private string[] _arguments = [];
    private string[] _health = [];

    private BuiltImage()
    {
    }

    /// <summary>The signal that stops a container.</summary>
    public string StopSignal { get; private set; } = "SIGTERM";

    public static async Task<BuiltImage> BuildAsync(string path)
    {
        var image = new BuiltImage();
        try
        {
            foreach (var line in ImageFile.Read(path))
            {
                await image.TakeAsync(line);
            }

            return image;
        }
        catch
        {
            image.Dispose();
            throw;
        }
    }

    /// <summary>Starts a container with the defaults of the image.</summary>
    public RunningRoot Start() => _root.Start([.. InContainer, .. _entry, .. _arguments]);

    /// <summary>Runs the health check in a container.</summary>
    public Task<(int Code, string Printed)> CheckHealthAsync(RunningRoot container) => container.TryAsync([.. InContainer, .. _health]);

    public void Dispose()
    {
        foreach (var stage in _stages.Values)
        {
            stage.Dispose();
        }
    }

    /// <summary>The command line prefix that runs a program with the image's variables, folder and user.</summary>
    private string[] InContainer =>
    [
        "env", "-i", $"--chdir={_folder}", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", .. _environment.Select(variable => $"{variable.Key}={variable.Value}"),
        "sh", "-c", """user=$1; shift; export HOME="$(getent passwd "$user" | cut -d: -f6)"; exec setpriv --reuid "$user" --regid "$(id -g "$user")" --init-groups "$@" """, "sh", _user,
    ];

    private async Task TakeAsync(ImageLine line)
    {
        var words = line.Words;
        switch (line.Keyword)
        {
            case "FROM":
                _root = words[0] switch
                {
                    "mcr.microsoft.com/dotnet/sdk:11.0" => await CreateSdkRootAsync(),
                    var image when image == $"debian:{MinimalRoot.Release}-slim" => await MinimalRoot.CreateAsync(),
                    var image => throw new NotSupportedException($"There is nothing that stands in for the image {image}."),
                };
                _stages.Add(words.Length == 3 ? words[2] : "", _root);
                _folder = "/";
                break;
            case "WORKDIR":
                _folder = line.Arguments;
                await _root.RunAsync("mkdir", "-p", _folder);
                break;
            case "COPY" when words[0].StartsWith("--from=", StringComparison.Ordinal):
                await CopyFromAsync(words[0]["--from=".Length..], words[1], words[2]);
                break;
            case "COPY" when words is [".", "."]:
                await _root.CopyAsync(null, Repository.Root, _folder, Ignored());
                break;
            case "RUN":
                await _root.RunAsync(["env", $"--chdir={_folder}", .. _environment.Select(variable => $"{variable.Key}={variable.Value}"), "sh", "-c", line.Arguments]);
                break;
            case "ENV":
                foreach (Match variable in Variable().Matches(line.Arguments))
                {
                    _environment[variable.Groups[1].Value] = variable.Groups[2].Value;
                }

                break;
            case "USER":
                _user = line.Arguments;
                break;
            case "HEALTHCHECK":
                _health = new ImageLine("CMD", line.Arguments[(line.Arguments.IndexOf("CMD ", StringComparison.Ordinal) + 4)..]).Words;
                break;
            case "STOPSIGNAL":
                StopSignal = line.Arguments;
                break;
            case "ENTRYPOINT":
                _entry = words;
                break;
            case "CMD":
                _arguments = words;
                break;
            case "EXPOSE" or "VOLUME":
                break;
            default:
                throw new NotSupportedException($"{line.Keyword} {line.Arguments}");
        }
    }

    private async Task CopyFromAsync(string image, string source, string target)
    {
        if (_stages.TryGetValue(image, out var stage))
        {
            await _root.CopyAsync(stage, source, target);
            return;
        }

        Assert.Equal(("mcr.microsoft.com/dotnet/aspnet:11.0", "/usr/share/dotnet"), (image, source));
        await _root.CopyAsync(null, _dotnet, target, _withoutSdk);
    }

    /// <summary>Creates the replacement for the SDK image. Like that image, it has glibc 2.38 or newer and no compiler.</summary>
    private static async Task<LayeredRoot> CreateSdkRootAsync()
    {
        // The machine's NuGet packages save the downloads, and its own authorities may be needed to reach its package source.
        string[] borrowed = [_dotnet, Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget"), "/usr/local/share/ca-certificates"];
        var root = await MinimalRoot.CreateAsync(MinimalRoot.Release, [.. borrowed.Where(Directory.Exists)]);
        try
        {
            await root.InstallAsync("ca-certificates libstdc++6 '^libicu[0-9]+$'");
            await root.RunAsync("ln", "-s", Path.Combine(_dotnet, "dotnet"), "/usr/bin/dotnet");
            return root;
        }
        catch
        {
            root.Dispose();
            throw;
        }
    }

    /// <summary>Converts .dockerignore to options of tar.</summary>
    private static string[] Ignored()
        => [.. File.ReadAllLines(Path.Combine(Repository.Root, ".dockerignore")).SelectMany<string, string>(pattern => pattern.StartsWith("**/", StringComparison.Ordinal)
            ? ["--no-anchored", $"--exclude={pattern[3..]}"]
            : ["--anchored", $"--exclude=./{pattern}"])];

    [GeneratedRegex(@"(\w+)=(\S+)")]
    private static partial Regex Variable();
}
