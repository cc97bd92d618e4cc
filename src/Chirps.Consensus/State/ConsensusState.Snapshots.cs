namespace Chirps.Consensus.State;

/// <content>Reads, writes and copies snapshots of the state.</content>
internal sealed partial class ConsensusState
{
    private const uint Magic = 0x31534343;
    private const int PartBytes = 1 << 20;

    public ConsensusState Copy()
    {
        var copy = new ConsensusState { _floor = _floor, _commands = _commands, Bytes = Bytes };
        foreach (var (id, holder) in _holders)
        {
            copy._holders[id] = Copy(holder);
        }

        foreach (var (name, line) in _lines)
        {
            copy._lines[name] = new Line { Fence = line.Fence, IsRevoked = line.IsRevoked, Places = [.. line.Places] };
        }

        foreach (var (key, item) in _values)
        {
            copy._values[key] = item;
        }

        return copy;
    }

    public void Write(Action<ReadOnlyMemory<byte>> part)
    {
        var writer = new FieldWriter();
        writer.Int32(unchecked((int)Magic));
        writer.UInt64((ulong)_floor);
        writer.UInt64((ulong)_commands);
        writer.Int32(_holders.Count);
        writer.Int32(_lines.Count);
        writer.Int32(_values.Count);
        foreach (var (id, holder) in _holders)
        {
            writer.Guid(id);
            writer.Text(holder.Node);
            writer.Int32(holder.Over.Ranges.Count);
            foreach (var (first, last) in holder.Over.Ranges)
            {
                writer.UInt64((ulong)first);
                writer.UInt64((ulong)last);
            }

            Pass(PartBytes);
        }

        foreach (var (name, line) in _lines)
        {
            writer.Text(name);
            writer.UInt64((ulong)line.Fence);
            writer.Byte(line.IsRevoked ? (byte)1 : (byte)0);
            writer.Int32(line.Places.Count);
            foreach (var (session, ticket) in line.Places)
            {
                writer.Guid(session);
                writer.UInt64((ulong)ticket);
            }

            Pass(PartBytes);
        }

        foreach (var (key, item) in _values)
        {
            writer.Text(key);
            writer.UInt64((ulong)item.Version);
            writer.Int32(item.Writes.Length);
            foreach (var (id, version) in item.Writes)
            {
                writer.Guid(id);
                writer.UInt64((ulong)version);
            }

            writer.Bytes(item.Value.Span);
            Pass(PartBytes);
        }

        Pass(0);

        void Pass(int from)
        {
            if (writer.Length > from)
            {
                part(writer.Written);
                writer.Clear();
            }
        }
    }

    public static ConsensusState? Read(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var magic = reader.UInt32();
        var state = new ConsensusState { IsRestored = true, _floor = (long)reader.UInt64(), _commands = (long)reader.UInt64() };
        var (holders, lines, values) = (reader.Int32(), reader.Int32(), reader.Int32());
        for (; holders > 0 && reader.IsIntact; holders--)
        {
            var (id, holder) = (reader.Guid(), new Holder(reader.Text()));
            for (var count = reader.Int32(); count > 0 && reader.IsIntact; count--)
            {
                holder.Over.Add((long)reader.UInt64(), (long)reader.UInt64());
            }

            state._holders[id] = holder;
        }

        for (; lines > 0 && reader.IsIntact; lines--)
        {
            var (name, line) = (reader.Text(), new Line { Fence = (long)reader.UInt64(), IsRevoked = reader.Byte() == 1 });
            for (var count = reader.Int32(); count > 0 && reader.IsIntact; count--)
            {
                var place = (Session: reader.Guid(), Ticket: (long)reader.UInt64());
                if (!state._holders.TryGetValue(place.Session, out var holder))
                {
                    return null;
                }

                line.Places.Add(place);
                holder.Names.Add(name);
            }

            if (line.Places.Count == 0)
            {
                return null;
            }

            state._lines[name] = line;
        }

        for (; values > 0 && reader.IsIntact; values--)
        {
            var (key, version, writes) = (reader.Text(), (long)reader.UInt64(), new List<(Guid, long)>());
            for (var count = reader.Int32(); count > 0 && reader.IsIntact; count--)
            {
                writes.Add((reader.Guid(), (long)reader.UInt64()));
            }

            state.Set(key, new Item(version, [.. writes], reader.Bytes().ToArray()));
        }

        return reader.IsComplete && magic == Magic && holders == 0 && lines == 0 && values == 0 ? state : null;
    }

    private static Holder Copy(Holder holder)
    {
        var copy = new Holder(holder.Node) { Names = [.. holder.Names] };
        foreach (var (first, last) in holder.Over.Ranges)
        {
            copy.Over.Add(first, last);
        }

        return copy;
    }
}
