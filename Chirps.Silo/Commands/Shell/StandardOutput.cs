using System.Runtime.InteropServices;
using System.Text;

namespace Chirps.Silo.Commands.Shell;

/// <summary>The output of the process. Printing text never throws, so it cannot stop a change halfway, or a node. A failure is recorded, and decides the exit code.</summary>
internal static class StandardOutput
{
    private const int BufferCharacters = 4096;

    private static bool _isInstalled;
    private static volatile int _error;

    /// <summary>Whether some text could not be written.</summary>
    public static bool HasFailed => _error != 0;

    /// <summary>Replaces the writers of <see cref="Console"/>, except on Windows.</summary>
    public static void Install()
    {
        if (!OperatingSystem.IsWindows())
        {
            Console.SetOut(Writer(new OutputStream(Posix.Output, static error => _error = error), Console.IsOutputRedirected));
            Console.SetError(Writer(new OutputStream(Posix.Error, static _ => { }), Console.IsErrorRedirected));
            _isInstalled = true;
        }
    }

    /// <summary>Opens standard output for bytes. A write that fails throws.</summary>
    public static Stream OpenBinary() => _isInstalled ? new OutputStream(Posix.Output, Throw) : Console.OpenStandardOutput();

    /// <summary>Returns a token that is canceled when the reader closes the pipe, even if nothing is being written.</summary>
    public static CancellationToken WatchReader()
    {
        if (!_isInstalled)
        {
            return CancellationToken.None;
        }

        var closed = new CancellationTokenSource();
        new Thread(Watch) { IsBackground = true, Name = "output" }.Start();
        return closed.Token;

        void Watch()
        {
            if ((Posix.Wait(Posix.Output, events: 0, Timeout.Infinite) & Posix.Disconnected) != 0)
            {
                closed.Cancel();
            }
        }
    }

    /// <summary>Returns the exit code of a command that has ended. A reader such as <c>grep -q</c> may close the pipe early, which does not change the result.</summary>
    /// <exception cref="CommandException">The output is incomplete.</exception>
    public static int Confirm(int code) => _error switch
    {
        0 or Posix.BrokenPipe => code,
        Posix.Interrupted => ExitCode.Interrupted,
        _ => throw new CommandException(ExitCode.Failed, $"standard output cannot be written: {Marshal.GetPInvokeErrorMessage(_error)}. The command has run, but its output is incomplete"),
    };

    private static void Throw(int error) => throw (error == Posix.Interrupted ? new OperationCanceledException() : new IOException(Marshal.GetPInvokeErrorMessage(error)));

    /// <summary>Programs and files get UTF-8, because the encoding of the locale may lack characters of a payload.</summary>
    private static StreamWriter Writer(Stream stream, bool isRedirected)
        => new(stream, isRedirected ? new UTF8Encoding(encoderShouldEmitUTF8Identifier: false) : Console.OutputEncoding, BufferCharacters) { AutoFlush = true };
}
