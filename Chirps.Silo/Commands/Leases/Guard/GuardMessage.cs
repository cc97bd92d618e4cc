using System.Buffers.Binary;

namespace Chirps.Silo.Commands.Leases.Guard;

/// <summary>The kinds of messages between <c>chirps lock</c> and its guard.</summary>
internal enum GuardMessageKind : byte
{
    /// <summary>To the guard: when to send SIGTERM and SIGKILL, unless later times follow. Both are instants of the steady clock, which all processes share.</summary>
    Deadlines,

    /// <summary>To the guard: start the program, with this fence.</summary>
    Start,

    /// <summary>To the guard: stop the program.</summary>
    Stop,

    /// <summary>From the guard: it waits for messages.</summary>
    Ready,

    /// <summary>From the guard: the program runs, with this process id.</summary>
    Started,

    /// <summary>From the guard: the program cannot be started, with this error number of the system.</summary>
    StartFailed,

    /// <summary>From the guard: all processes have ended. The numbers are the exit code of the program, and 1 if it had left processes behind.</summary>
    Exited,

    /// <summary>From the guard: all processes have ended, because the lease was lost.</summary>
    Lost,
}

/// <summary>A message on the pipes between <c>chirps lock</c> and its guard.</summary>
internal readonly record struct GuardMessage(GuardMessageKind Kind, long First = 0, long Second = 0)
{
    private const int FirstAt = 1;
    private const int SecondAt = FirstAt + sizeof(long);
    private const int Bytes = SecondAt + sizeof(long);

    /// <summary>Waits for the next message.</summary>
    /// <returns><see langword="null"/> if the other process has ended.</returns>
    public static GuardMessage? Read(Stream pipe)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        if (pipe.ReadAtLeast(bytes, Bytes, throwOnEndOfStream: false) < Bytes)
        {
            return null;
        }

        return new GuardMessage((GuardMessageKind)bytes[0], BinaryPrimitives.ReadInt64LittleEndian(bytes[FirstAt..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[SecondAt..]));
    }

    /// <summary>Sends the message. Thread-safe, because a pipe never splits so short a write.</summary>
    public void Write(Stream pipe)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        bytes[0] = (byte)Kind;
        BinaryPrimitives.WriteInt64LittleEndian(bytes[FirstAt..], First);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[SecondAt..], Second);
        try
        {
            pipe.Write(bytes);
        }
        catch (IOException)
        {
            // The other process has ended. The next read shows that.
        }
    }
}
