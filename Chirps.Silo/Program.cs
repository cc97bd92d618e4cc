using System.Runtime;
using Chirps.Base;
using Chirps.Silo.Commands;
using Chirps.Silo.Commands.Leases.Guard;
using Chirps.Silo.Commands.Shell;

StandardOutput.Install();
if (!ArgumentEncoding.IsValid(args))
{
    await Console.Error.WriteLineAsync("chirps: an argument is not UTF-8, so nothing was done. Convert it with iconv, or pass a payload with --file or on standard input");
    return ExitCode.Usage;
}

// These commands hold whole messages, and no member waits for them. In a small heap, a large allocation can fail while a background collection runs.
if (args is ["channels" or "replay" or "dead" or "data", ..])
{
    GCSettings.LatencyMode = GCLatencyMode.Batch;
}

var code = args is [LockGuard.Name, _, _, _, _, _, _, ..] ? LockGuard.Run(args) : await CommandTree.RunAsync(args);

// For the commands that write files and have no log.
if (DiskSync.TryTakeUnsupported(out var path))
{
    await Console.Error.WriteLineAsync($"chirps: warning: {DiskSync.UnsupportedText.Replace("{Path}", path, StringComparison.Ordinal)}");
}

return code;
