using System.Runtime.InteropServices;

namespace Chirps.Silo.Commands.Shell;

/// <summary>Writes to standard output or standard error on Unix. Unlike the stream of <see cref="Console"/>, it reports a broken pipe, and stops waiting for a reader after a signal.</summary>
/// <param name="descriptor">The descriptor.</param>
/// <param name="onFailure">Gets the error number of a write that is incomplete.</param>
internal sealed class OutputStream(int descriptor, Action<int> onFailure) : SequentialStream
{
    /// <summary><c>PIPE_BUF</c> of Linux: a writable pipe takes this much without blocking.</summary>
    private const int PartBytes = 4096;

    /// <summary>After a signal, a reader that takes nothing for this long loses the output.</summary>
    private const int StallMilliseconds = 500;

    private readonly bool _isOpen = Posix.IsInherited(descriptor);
    private bool _isStalled;

    public override bool CanWrite => true;

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        var error = _isOpen ? WriteAll(buffer) : Posix.BadDescriptor;
        if (error != 0)
        {
            onFailure(error);
        }
    }

    /// <returns>The error number, or 0.</returns>
    private int WriteAll(ReadOnlySpan<byte> rest)
    {
        while (!rest.IsEmpty && !_isStalled)
        {
            if (Posix.Wait(descriptor, Posix.Writable, StallMilliseconds) == 0)
            {
                _isStalled = StopSignals.HasArrived;
                continue;
            }

            var written = (int)Posix.Write(descriptor, in rest[0], Math.Min(rest.Length, PartBytes));
            var error = Marshal.GetLastPInvokeError();
            if (written >= 0)
            {
                rest = rest[written..];
            }
            else if (error != Posix.Interrupted && error != Posix.WouldBlock)
            {
                return error;
            }
        }

        return rest.IsEmpty ? 0 : Posix.Interrupted;
    }
}
