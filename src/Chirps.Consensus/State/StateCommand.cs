namespace Chirps.Consensus.State;

internal enum StateOperation : byte
{
    /// <summary>Raises all future fences and versions above <see cref="StateCommand.Number"/>.</summary>
    Raise = 1,

    /// <summary>Opens a session, and ends the previous one of the process.</summary>
    Open,

    /// <summary>Ends a session: its process stops, or the leader has not heard from it for too long.</summary>
    End,

    /// <summary>Adds an attempt to the queue of a lease.</summary>
    Acquire,

    /// <summary>Removes an attempt from the queue of a lease. If it holds the lease, the next one gets it.</summary>
    Release,

    /// <summary>Requests the holder of a lease to release it.</summary>
    Revoke,

    /// <summary>Writes a value if it has the expected version.</summary>
    Put,
}

/// <summary>A change of the state. A command can be repeated and arrive again much later; it must then have no effect.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="Session">The session that it applies to.</param>
/// <param name="Other">Open: the previous session of the process. Put: the id of the write.</param>
/// <param name="Name">The lease or the key of the value. Open: the node.</param>
/// <param name="Number">Raise: the limit. Acquire, Release: the number of the attempt within the session. Revoke: the fence. Put: the expected version, 0 if the value must not exist.</param>
/// <param name="Value">Put: the value; empty to delete it.</param>
internal sealed record StateCommand(StateOperation Operation, Guid Session = default, Guid Other = default, string Name = "", long Number = 0, ReadOnlyMemory<byte> Value = default)
{
    public byte[] Encode()
    {
        var writer = new FieldWriter();
        writer.Byte((byte)Operation);
        writer.Guid(Session);
        writer.Guid(Other);
        writer.Text(Name);
        writer.UInt64((ulong)Number);
        writer.Bytes(Value.Span);
        return writer.Written.ToArray();
    }

    /// <summary>Reads the output of <see cref="Encode"/>.</summary>
    /// <returns>The command; <see langword="null"/> if the bytes are not valid.</returns>
    public static StateCommand? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var command = new StateCommand((StateOperation)reader.Byte(), reader.Guid(), reader.Guid(), reader.Text(), (long)reader.UInt64(), reader.Bytes());
        return reader.IsComplete && command.Operation is >= StateOperation.Raise and <= StateOperation.Put ? command : null;
    }
}
