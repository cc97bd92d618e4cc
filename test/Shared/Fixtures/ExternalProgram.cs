using System.Diagnostics;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Operations;

/// <summary>Runs installed programs that tests use.</summary>
internal static class ExternalProgram
{
    /// <summary>Returns the path of a program; <see langword="null"/> if it is not on the PATH.</summary>
    public static string? Find(string name) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        .Select(directory => Path.Combine(directory, name))
        .FirstOrDefault(File.Exists);

    /// <summary>Starts a program with redirected output.</summary>
    public static Process Start(string name, params string[] arguments)
        => Process.Start(new ProcessStartInfo(Find(name)!, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true })!;

    /// <summary>Runs a program to completion.</summary>
    public static async Task<(int Code, string Output)> RunAsync(string name, string input, params string[] arguments)
    {
        using var process = Start(name, arguments);
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        var output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(timeout.Token), process.StandardError.ReadToEndAsync(timeout.Token));
        await process.WaitForExitAsync(timeout.Token);
        return (process.ExitCode, string.Concat(output));
    }

    /// <summary>Waits for the end of a program that may take minutes.</summary>
    /// <param name="process">The program; its output is read to the end.</param>
    /// <param name="what">What it does, for the message.</param>
    /// <returns>Its output.</returns>
    /// <exception cref="InvalidOperationException">The program failed; the message has its output.</exception>
    public static async Task<string> FinishAsync(this Process process, string what)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        var output = string.Concat(await Task.WhenAll(process.StandardOutput.ReadToEndAsync(timeout.Token), process.StandardError.ReadToEndAsync(timeout.Token)));
        await process.WaitForExitAsync(timeout.Token);
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"{what} ended with {process.ExitCode}:\n{output}");
    }
}
