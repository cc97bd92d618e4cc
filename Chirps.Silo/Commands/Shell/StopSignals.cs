using System.Runtime.InteropServices;

namespace Chirps.Silo.Commands.Shell;

/// <summary>Cancels a command on Ctrl-C, SIGTERM or SIGHUP. A signal that the caller ignores, as <c>nohup</c> does, stays ignored.</summary>
internal static class StopSignals
{
    private static readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Whether the process has received one of these signals.</summary>
    public static bool HasArrived => _arrived.Task.IsCompleted;

    /// <summary>Runs a command. Until it has returned its task, a signal ends the process, because synchronous code does not observe the token.</summary>
    /// <param name="command">The command; returns the exit code.</param>
    /// <param name="timeout">How long it may run after a signal.</param>
    /// <param name="cancellationToken">Also cancels the command.</param>
    public static async Task<int> RunAsync(Func<CancellationToken, Task<int>> command, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var running = command(stop.Token);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);
        if (await Task.WhenAny(running, _arrived.Task) != running)
        {
            await Task.WhenAny(running, Task.Delay(timeout, CancellationToken.None));
        }

        return running.IsCompleted ? await running : ExitCode.Interrupted;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            _arrived.TrySetResult();
            try
            {
                stop.Cancel();
            }
            catch (ObjectDisposedException)
            {
                // The command has just ended.
            }
        }
    }
}
