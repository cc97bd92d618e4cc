using System.Diagnostics;
using System.IO.Compression;
using System.Reflection;
using Chirps.Tests.Architecture;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;
using Chirps.Tests.Released;

namespace Chirps.Tests.Hosting;

/// <summary>The environment of a new user: a folder outside of the solution, the packages, and a machine without QUIC libraries. The packages are built once for all tests.</summary>
public sealed class OutsideFolder : IAsyncLifetime, IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-outside-").FullName;

    /// <summary>The version of the packages.</summary>
    public static string Version { get; } = typeof(Chirps.Node.MeshNode).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    public async Task InitializeAsync()
    {
        // xunit also creates the fixture of skipped tests.
        if (!TestGroups.IsSelected("packages") && !TestGroups.IsSelected("publish"))
        {
            return;
        }

        await RunAsync(Repository.Root, Pack("Chirps.Orleans.sln", Path.Combine(_directory, "feed"), "x64+arm64"));
    }

    public Task DisposeAsync() => Task.CompletedTask;

    /// <summary>Packs the transport on a machine that has the native library of one processor.</summary>
    /// <returns>The files of the package, and the output of the command.</returns>
    public async Task<(string[] Files, string Output)> PackTransportAsync(string built, string processors)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_directory, $"transport-{processors}")).FullName;
        foreach (var file in (string[])["native/libchirps_quic.so", "licenses/openssl.txt", "sources.txt"])
        {
            var path = Path.Combine(folder, $"linux-{built}", file);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await File.WriteAllTextAsync(path, file);
        }

        var (code, output) = await TryAsync(Repository.Root, [.. Pack("src/Chirps.Quic", folder, processors), $"-p:NativesFolder={folder}/"]);
        Assert.True(code == 0, output);
        using var archive = await ZipFile.OpenReadAsync(Path.Combine(folder, $"Chirps.Quic.{Version}.nupkg"));
        return ([.. archive.Entries.Select(static entry => entry.FullName)], output);
    }

    /// <summary>Returns the file of a Chirps package.</summary>
    public string PackageOf(string name) => Assert.Single(Directory.GetFiles(Path.Combine(_directory, "feed"), $"{name}.{Version}.nupkg"));

    /// <summary>Builds a program from a single source file and a package.</summary>
    public async Task<OutsideProgram> BuildAsync(string name, string sdk, string package, string source)
    {
        await RunAsync(Path.Combine(_directory, name), Prepare(name, sdk, source, (package, Version)));
        return ProgramOf(name);
    }

    /// <summary>Builds a program or a test project from source files and packages.</summary>
    public async Task<OutsideProgram> BuildAsync(string name, string sdk, string[] files, params (string Package, string Version)[] packages)
    {
        var (project, build) = (Path.Combine(_directory, name), Prepare(name, sdk, "", packages));
        Array.ForEach(files, file => File.Copy(file, Path.Combine(project, Path.GetFileName(file)), overwrite: true));
        await RunAsync(project, build);
        return ProgramOf(name);
    }

    /// <summary>Builds several projects with one call of MSBuild, which is much faster than one call for each. A warning is an error.</summary>
    public async Task BuildTogetherAsync(OutsideProject[] projects)
    {
        Array.ForEach(projects, Write);
        var folder = Directory.CreateDirectory(Path.Combine(_directory, "solution")).FullName;
        WriteSources(folder);
        var entries = projects.Select(static project => $"""<Project Path="../{project.Name}/{project.Name}.csproj" />""");
        await File.WriteAllTextAsync(Path.Combine(folder, "All.slnx"), $"<Solution>{string.Concat(entries)}</Solution>");
        await RunAsync(folder, ["build", "--nologo", "-p:OutDir=out/", "-p:TreatWarningsAsErrors=true", "-p:NuGetAudit=false", "-p:RunAnalyzers=false", .. RestoreArguments()]);
    }

    /// <summary>Returns the assembly of a project that was built.</summary>
    public string AssemblyOf(string name) => Path.Combine(_directory, name, "out", $"{name}.dll");

    /// <summary>Returns the program of a project that was built.</summary>
    public OutsideProgram ProgramOf(string name) => new(_directory, AssemblyOf(name));

    /// <summary>Runs the tests of a project that was built.</summary>
    /// <returns>The output.</returns>
    public async Task<string> TestAsync(string name) => (await TryAsync(Path.Combine(_directory, name), "test", Path.Combine("out", $"{name}.dll"))).Output;

    /// <summary>Publishes a trimmed program.</summary>
    /// <param name="how">The MSBuild property that enables trimming, which is also the name of the program.</param>
    /// <param name="package">The package that the program uses.</param>
    /// <param name="source">Its source file.</param>
    public async Task<OutsideProgram> PublishAsync(string how, string package, string source)
    {
        var build = Prepare(how, "Microsoft.NET.Sdk", source, (package, Version));
        string[] compiler = ExternalProgram.Find("clang") is null ? ["-p:CppCompilerAndLinker=gcc"] : [];
        await RunAsync(
            Path.Combine(_directory, how),
            [
                "publish",
                .. build[1..],
                "--self-contained",
                $"-p:{how}=true",
                "-p:TreatWarningsAsErrors=true",
                "--runtime",
                System.Runtime.InteropServices.RuntimeInformation.RuntimeIdentifier,
                .. compiler,
            ]);
        return new OutsideProgram(_directory, Path.Combine(_directory, how, "out", how));
    }

    /// <summary>Tries to build a program from packages of several versions.</summary>
    /// <returns>The output of the failed build.</returns>
    public async Task<string> FailToBuildAsync(string name, params (string Package, string Version)[] packages)
    {
        var (code, output) = await TryAsync(Path.Combine(_directory, name), Prepare(name, "Microsoft.NET.Sdk.Web", "", packages));
        Assert.NotEqual(0, code);
        return output;
    }

    /// <summary>Writes a project.</summary>
    /// <returns>The arguments that build it.</returns>
    private string[] Prepare(string name, string sdk, string source, params (string Package, string Version)[] packages)
    {
        Write(new OutsideProject(name, sdk, new Dictionary<string, string> { ["Program.cs"] = source }, packages));
        return ["build", "--nologo", "--output", "out", .. RestoreArguments()];
    }

    private void Write(OutsideProject project)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_directory, project.Name)).FullName;
        project.Write(folder);
        WriteSources(folder);
    }

    private static void WriteSources(string folder) => File.WriteAllText(Path.Combine(folder, "nuget.config"), $"""
        <configuration>
          <packageSources>
            <add key="chirps" value="../feed" />
            {string.Concat(ReleasedVersion.All.Select(static one => $"""<add key="{one.Name}" value="{one.PathOf("packages")}" />"""))}
          </packageSources>
        </configuration>
        """);

    /// <summary>Third-party packages come from the machine's cache. Chirps packages keep their version between builds, so they must come from the new folder.</summary>
    private string[] RestoreArguments()
    {
        var cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        return [$"-p:RestorePackagesPath={Path.Combine(_directory, "packages")}", $"-p:RestoreFallbackFolders={cache}"];
    }

    /// <summary>Installs the command as a .NET tool.</summary>
    public async Task<OutsideProgram> InstallAsync()
    {
        // With its usual name, this file would also take the public source from the projects of later tests.
        File.WriteAllText(Path.Combine(_directory, "tool.config"), """<configuration><packageSources><clear /><add key="chirps" value="feed" /></packageSources></configuration>""");
        await RunAsync(_directory, "tool", "install", "Chirps.Tool", "--version", Version, "--tool-path", "tools", "--configfile", "tool.config");
        return new OutsideProgram(_directory, Path.Combine(_directory, "tools", "chirps"));
    }

    /// <summary>Returns the arguments that pack what is already built. Another build would take minutes.</summary>
    private static string[] Pack(string project, string output, string processors) =>
    [
        "pack", project, "--configuration", typeof(OutsideFolder).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration,
        "--no-build", "--nologo", "--output", output, "-p:BuildNatives=false", $"-p:NativeProcessors={processors}",
    ];

    private static async Task RunAsync(string directory, params string[] arguments)
    {
        var (code, output) = await TryAsync(directory, arguments);
        Assert.True(code == 0, output);
    }

    private static async Task<(int Code, string Output)> TryAsync(string directory, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo("dotnet", arguments) { WorkingDirectory = directory, RedirectStandardOutput = true, RedirectStandardError = true })!;
        var output = process.StandardOutput.ReadToEndAsync();
        var error = process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, await output + await error);
    }
}

/// <summary>The tests that share the packages.</summary>
[CollectionDefinition(Name)]
[Trait("Group", "packages")]
public sealed class PackedTests : ICollectionFixture<OutsideFolder>
{
    public const string Name = "Outside";
}

/// <summary>A program that was built outside of the solution.</summary>
/// <param name="directory">The parent of its processes' folders.</param>
/// <param name="path">The program.</param>
public sealed class OutsideProgram(string directory, string path)
{
    /// <summary>Whether this machine allows user mount namespaces. Without them, only an environment variable hides the machine's libraries.</summary>
    private static readonly Lazy<bool> _canHide = new(() =>
    {
        try
        {
            using var tried = Process.Start("unshare", ["--map-root-user", "--mount", "true"]);
            tried.WaitForExit();
            return tried.ExitCode == 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
    });

    /// <summary>Starts the program in its own folder, with an empty home directory.</summary>
    public OutsideProcess Start(string folder, params string[] arguments)
    {
        string[] program = path.EndsWith(".dll", StringComparison.Ordinal) ? ["dotnet", path, .. arguments] : [path, .. arguments];

        // In a mount namespace in which the machine's own libraries are empty files.
        const string Hide = """for file in $(ldconfig -p | grep -oE '/[^ ]*/lib(ngtcp2|gnutls|nettle|hogweed|tasn1|p11-kit)[^ ]*$'); do mount --bind /dev/null "$(readlink -f "$file")"; done; exec "$@" """;
        string[] command = _canHide.Value ? ["unshare", "--map-root-user", "--mount", "sh", "-c", Hide, "sh", .. program] : program;
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = Directory.CreateDirectory(Path.Combine(directory, $"{Path.GetFileNameWithoutExtension(path)}-{folder}")).FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["XDG_DATA_HOME"] = Path.Combine(directory, "home");
        start.Environment["CHIRPS_DEVELOPMENT_CERTIFICATES"] = null;
        start.Environment["CHIRPS_QUIC_NATIVES"] = "bundled";
        return new OutsideProcess(Process.Start(start)!);
    }
}

/// <summary>A process of such a program. Disposing it kills the process.</summary>
public sealed class OutsideProcess(Process process) : IDisposable
{
    private readonly List<string> _printed = [];

    /// <summary>Waits for a line with this text, and returns the word after it.</summary>
    public async Task<string> WordAfterAsync(string text)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        while (await process.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
        {
            _printed.Add(line);
            if (line.IndexOf(text, StringComparison.Ordinal) is >= 0 and var at)
            {
                return line[(at + text.Length)..].Split(' ')[0];
            }
        }

        throw new InvalidOperationException($"The process ended without printing '{text}':\n{string.Join('\n', _printed)}\n{await process.StandardError.ReadToEndAsync(timeout.Token)}");
    }

    /// <summary>Stops the process as a service manager does.</summary>
    /// <returns>Its exit code and its error output.</returns>
    public async Task<(int Code, string Errors)> StopAsync()
    {
        Process.Start("kill", ["-TERM", $"{process.Id}"]).Dispose();
        var rest = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync().WaitAsync(MeshFixture.WaitTimeout);
        _printed.Add(await rest);
        return (process.ExitCode, await errors + string.Concat(_printed.Where(static line => line.Contains("Exception", StringComparison.Ordinal))));
    }

    public void Dispose()
    {
        process.Kill(entireProcessTree: true);
        process.Dispose();
    }
}
