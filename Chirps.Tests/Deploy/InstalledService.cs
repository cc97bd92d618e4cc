using Chirps.Tests.Architecture;
using Chirps.Tests.Node;

namespace Chirps.Tests.Deploy;

/// <summary>A minimal Debian system with systemd, without .NET and QUIC libraries, after the installation steps at the top of <c>deploy/chirps.service</c>.</summary>
public sealed class InstalledService : IAsyncLifetime
{
    private LayeredRoot? _files;
    private RunningRoot? _machine;

    public async Task InitializeAsync()
    {
        if (!TestGroups.IsSelected("deploy") || MinimalRoot.Missing is not null)
        {
            return;
        }

        var unit = Path.Combine(Repository.Root, "deploy", "chirps.service");
        var steps = File.ReadLines(unit).TakeWhile(static line => line.StartsWith('#')).ToList();
        var copying = steps.FindIndex(static line => line.StartsWith("# Copy the folder ", StringComparison.Ordinal));
        var folder = steps[copying].Split(' ')[4];

        _files = await MinimalRoot.CreateAsync();
        await _files.InstallAsync("systemd systemd-sysv");
        using (var builder = new LayeredRoot("/"))
        {
            await builder.RunAsync("sh", "-ec", $"cd '{Repository.Root}'; rm -rf {folder}; {Commands(steps[..copying])}");
            await _files.CopyAsync(builder, Path.Combine(Repository.Root, folder), $"/root/{Path.GetFileName(folder)}");
        }

        File.Copy(unit, _files.PathOf("root/chirps.service"));
        _machine = _files.Start("env", "-i", "container=chirps", "/lib/systemd/systemd");
        await MeshFixture.Eventually("the machine is up", async () => (await _machine.TryAsync("systemctl", "is-active", "multi-user.target")).Code == 0);
        await _machine.RunAsync("sh", "-ec", $"cd /root; {Commands(steps[copying..])}");
    }

    /// <summary>Runs a program on the machine, as root.</summary>
    /// <exception cref="InvalidOperationException">The program failed; the message has its output.</exception>
    public Task<string> RunAsync(params string[] command) => _machine!.RunAsync(command);

    /// <inheritdoc cref="RunningRoot.TryAsync" />
    public Task<(int Code, string Printed)> TryAsync(params string[] command) => _machine!.TryAsync(command);

    /// <summary>Returns the log of the service since its last start.</summary>
    public async Task<string> JournalAsync()
    {
        await RunAsync("journalctl", "--sync");
        return await RunAsync("sh", "-c", "journalctl --output cat _SYSTEMD_INVOCATION_ID=$(systemctl show chirps --property InvocationID --value)");
    }

    public Task DisposeAsync()
    {
        _machine?.Dispose();
        _files?.Dispose();
        return Task.CompletedTask;
    }

    /// <summary>Extracts the commands from the comments, in the variant for a node without .NET.</summary>
    private static string Commands(IEnumerable<string> comments)
        => string.Join(
            '\n',
            comments.Where(static line => line.StartsWith("#   ", StringComparison.Ordinal))
                .Select(static line => line[4..].Replace("--no-self-contained", "--self-contained", StringComparison.Ordinal)));
}
