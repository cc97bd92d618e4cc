namespace Chirps.Consensus.State;

/// <summary>A change of the state. A command can be repeated and arrive again much later; it must then have no effect.</summary>
/// <remarks>Voters of all versions apply the same log, so neither the commands nor their effect on the state may change.</remarks>
internal abstract record StateCommand
{
    /// <summary>The first byte of a command.</summary>
    private protected enum Operation : byte
    {
        Raise = 1,
        Open = 2,
        End = 3,
        Acquire = 4,
        Release = 5,
        Revoke = 6,
        Put = 7,
    }

    /// <returns>The command; <see langword="null"/> if the bytes are not valid.</returns>
    public static StateCommand? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var fields = new Fields((Operation)reader.Byte(), reader.Guid(), reader.Guid(), reader.Text(), reader.Int64(), reader.Bytes());
        if (!reader.IsComplete)
        {
            return null;
        }

        return fields.Operation switch
        {
            Operation.Raise => new RaiseCommand(fields.Number),
            Operation.Open => new OpenCommand(fields.Session, fields.Id, fields.Text),
            Operation.End => new EndCommand(fields.Session),
            Operation.Acquire => new AcquireCommand(fields.Text, fields.Session, fields.Number),
            Operation.Release => new ReleaseCommand(fields.Text, fields.Session, fields.Number),
            Operation.Revoke => new RevokeCommand(fields.Text, fields.Number),
            Operation.Put => new PutCommand(fields.Id, fields.Text, fields.Number, fields.Value),
            _ => null,
        };
    }

    public byte[] Encode()
    {
        var writer = new FieldWriter();
        Write(writer);
        return writer.Detach();
    }

    public void Write(FieldWriter writer)
    {
        var fields = ToFields();
        writer.Byte((byte)fields.Operation);
        writer.Guid(fields.Session);
        writer.Guid(fields.Id);
        writer.Text(fields.Text);
        writer.Int64(fields.Number);
        writer.Bytes(fields.Value.Span);
    }

    private protected abstract Fields ToFields();

    /// <summary>The layout that all commands share in the log.</summary>
    private protected readonly record struct Fields(Operation Operation, Guid Session = default, Guid Id = default, string Text = "", long Number = 0, ReadOnlyMemory<byte> Value = default);
}

/// <summary>Raises all future fences and versions above a revision.</summary>
internal sealed record RaiseCommand(long Revision) : StateCommand
{
    private protected override Fields ToFields() => new(Operation.Raise, Number: Revision);
}

/// <summary>Opens a session of a node, and ends its previous one.</summary>
internal sealed record OpenCommand(Guid Session, Guid Previous, string Node) : StateCommand
{
    private protected override Fields ToFields() => new(Operation.Open, Session, Previous, Node);
}

/// <summary>Ends a session: its process stops, or the leader has not heard from it for too long.</summary>
internal sealed record EndCommand(Guid Session) : StateCommand
{
    private protected override Fields ToFields() => new(Operation.End, Session);
}

/// <summary>Adds an attempt, which is numbered within its session, to the queue of a lease.</summary>
internal sealed record AcquireCommand(string Name, Guid Session, long Attempt) : StateCommand
{
    private protected override Fields ToFields() => new(Operation.Acquire, Session, Text: Name, Number: Attempt);
}

/// <summary>Removes an attempt from the queue of a lease. If it holds the lease, the next one gets it.</summary>
internal sealed record ReleaseCommand(string Name, Guid Session, long Attempt) : StateCommand
{
    private protected override Fields ToFields() => new(Operation.Release, Session, Text: Name, Number: Attempt);
}

/// <summary>Requests the holder with this fence to release a lease.</summary>
internal sealed record RevokeCommand(string Name, long Fence) : StateCommand
{
    private protected override Fields ToFields() => new(Operation.Revoke, Text: Name, Number: Fence);
}

/// <summary>Writes a value if it has the expected version.</summary>
/// <param name="Id">Identifies the write, also when it is repeated.</param>
/// <param name="Key">The key.</param>
/// <param name="ExpectedVersion">0 if the value must not exist.</param>
/// <param name="Value">The value; empty to delete it.</param>
internal sealed record PutCommand(Guid Id, string Key, long ExpectedVersion, ReadOnlyMemory<byte> Value) : StateCommand
{
    private protected override Fields ToFields() => new(Operation.Put, Id: Id, Text: Key, Number: ExpectedVersion, Value: Value);
}
