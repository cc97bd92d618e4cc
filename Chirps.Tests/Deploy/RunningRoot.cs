using System.Diagnostics;
using System.Globalization;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Deploy;

/// <summary>The processes in a <see cref="LayeredRoot"/>: a first one, and those that join it. Disposing this object ends all of them.</summary>
internal sealed class RunningRoot : IDisposable
{
    /// <summary>Fails until the first process has entered its own file system. A program that joined earlier would run on the machine itself.</summary>
    private const string Inside = """[ -e /dev/inside ] || { echo "It has not begun."; exit 125; }; exec "$@" """;

    private readonly Process _outer;
    private readonly Task<string[]> _printed;

    public RunningRoot(Process outer)
    {
        _outer = outer;
        outer.StandardInput.Close();
        _printed = Task.WhenAll(outer.StandardOutput.ReadToEndAsync(), outer.StandardError.ReadToEndAsync());
    }

    /// <summary>Whether the first process has ended.</summary>
    public bool HasEnded => _outer.HasExited;

    /// <summary>Runs a program in the environment of the first process; fails until that has started.</summary>
    /// <returns>Its exit code and its output.</returns>
    public Task<(int Code, string Printed)> TryAsync(params string[] command)
    {
        // A program that joined before the first process exists would take its place, and its end would close the namespace.
        if (FirstProcess().Length == 0)
        {
            return Task.FromResult((125, "It is not running."));
        }

        var spaces = $"/proc/{_outer.Id}/ns";
        return ExternalProgram.RunAsync(
            "nsenter",
            "",
            [$"--mount={spaces}/mnt", $"--pid={spaces}/pid_for_children", $"--net={spaces}/net", $"--ipc={spaces}/ipc", $"--cgroup={spaces}/cgroup", "sh", "-c", Inside, "sh", .. command]);
    }

    /// <inheritdoc cref="TryAsync" />
    /// <exception cref="InvalidOperationException">The program failed; the message has its output.</exception>
    public async Task<string> RunAsync(params string[] command)
    {
        var (code, printed) = await TryAsync(command);
        return code == 0 ? printed : throw new InvalidOperationException($"{string.Join(' ', command)} exited with code {code}:\n{printed}");
    }

    /// <summary>Waits until the first process has ended.</summary>
    /// <returns>Its exit code and all of its output.</returns>
    public async Task<(int Code, string Printed)> EndAsync()
    {
        await _outer.WaitForExitAsync().WaitAsync(MeshFixture.WaitTimeout);
        return (_outer.ExitCode, string.Concat(await _printed));
    }

    public void Dispose()
    {
        // Killing the first process ends the others too. The outer process ends after all of them, so the files are no longer in use then.
        if (FirstProcess() is { Length: > 0 } first)
        {
            using var inner = Process.GetProcessById(int.Parse(first, CultureInfo.InvariantCulture));
            inner.Kill();
        }

        _outer.WaitForExit(MeshFixture.WaitTimeout);
        _outer.Dispose();
    }

    /// <summary>Returns the id of the first process; empty before it has started, and after it has ended.</summary>
    private string FirstProcess()
    {
        try
        {
            return HasEnded ? "" : File.ReadAllText($"/proc/{_outer.Id}/task/{_outer.Id}/children").Trim();
        }
        catch (IOException)
        {
            return "";
        }
    }
}
