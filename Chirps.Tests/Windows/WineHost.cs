using System.Diagnostics;
using Chirps.Tests.Architecture;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Windows;

/// <summary>Needs Wine.</summary>
public sealed class NeedsWineAttribute : RequirementAttribute
{
    public override string? Missing => ExternalProgram.Find("wine") is null ? "It needs Wine: apt-get install wine wine64" : null;
}

/// <summary>The program <c>test/wine</c>, published for Windows, and a Wine installation in a temporary folder.</summary>
public sealed class WineHost : IAsyncLifetime
{
    private static readonly string _published = Path.Combine(Repository.Root, "artifacts", "wine");

    private readonly Lazy<Task<string>> _prefix = new(PrepareAsync);

    public Task InitializeAsync() => Task.CompletedTask;

    /// <summary>Runs the tests of a class.</summary>
    /// <returns>The output.</returns>
    /// <exception cref="InvalidOperationException">A test has failed; the message has the output.</exception>
    public async Task<string> RunTestsAsync(string assembly, string tests)
        => await RunAsync(await _prefix.Value, "wine", Path.Combine(_published, "WineHost.exe"), "--test", assembly, tests);

    public async Task DisposeAsync()
    {
        if (_prefix is { IsValueCreated: true, Value.IsCompletedSuccessfully: true })
        {
            // The server of this installation ends a few seconds after its last program.
            var prefix = await _prefix.Value;
            await RunAsync(prefix, "wineserver", "--wait");
            Directory.Delete(prefix, recursive: true);
        }
    }

    private static async Task<string> PrepareAsync()
    {
        using var publishing = ExternalProgram.Start("dotnet", "publish", Path.Combine(Repository.Root, "test", "wine"), "--output", _published, "--disable-build-servers", "--nologo");
        await publishing.FinishAsync("The build for Windows");
        return Directory.CreateTempSubdirectory("chirps-wine-").FullName;
    }

    private static async Task<string> RunAsync(string prefix, string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["WINEPREFIX"] = prefix;
        start.Environment["WINEDEBUG"] = "-all";
        start.Environment["WINEDLLOVERRIDES"] = "mshtml=;winemenubuilder.exe="; // nothing is downloaded, and no menu entry is written
        start.Environment.Remove(TestGroups.Variable);
        using var process = Process.Start(start)!;
        return await process.FinishAsync($"{program} {string.Join(' ', arguments)}");
    }
}
