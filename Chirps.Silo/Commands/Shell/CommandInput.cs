namespace Chirps.Silo.Commands.Shell;

/// <summary>Reads files and standard input. The system cannot cancel a wait for a pipe or a terminal, so a canceled command abandons the thread that waits.</summary>
internal static class CommandInput
{
    /// <summary>The path that means standard input.</summary>
    public const string Standard = "-";

    /// <summary>Opens a file, a named pipe or <see cref="Standard"/>. The token also cancels all reads.</summary>
    /// <exception cref="CommandException">Standard input is closed.</exception>
    public static async Task<Stream> OpenAsync(string path, CancellationToken cancellationToken)
    {
        // .NET 11.0.0 does not start without standard input. A runtime that does has reused the descriptor, and a read would never end.
        if (path is Standard or "/dev/stdin" && !OperatingSystem.IsWindows() && !Posix.IsInherited(Posix.Input))
        {
            throw new CommandException(ExitCode.Usage, "standard input is closed");
        }

        var stream = path == Standard ? Console.OpenStandardInput() : await RunAsync(() => File.OpenRead(path), cancellationToken);
        return stream.CanSeek ? stream : new PipeInput(stream, cancellationToken);
    }

    /// <summary>Reads the answer to a question at the terminal.</summary>
    public static Task<string?> ReadLineAsync(CancellationToken cancellationToken) => RunAsync(Console.ReadLine, cancellationToken);

    private static Task<T> RunAsync<T>(Func<T> blocking, CancellationToken cancellationToken) => Task.Run(blocking, cancellationToken).WaitAsync(cancellationToken);

    private sealed class PipeInput(Stream pipe, CancellationToken interrupted) : SequentialStream
    {
        public override bool CanRead => true;

        public override int Read(byte[] buffer, int offset, int count) => ReadAsync(buffer, offset, count, interrupted).GetAwaiter().GetResult();

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) => RunAsync(() => pipe.Read(buffer, offset, count), interrupted);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(RunAsync(() => pipe.Read(buffer.Span), interrupted));

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                pipe.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
