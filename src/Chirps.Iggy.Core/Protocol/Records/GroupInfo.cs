using System.Diagnostics.CodeAnalysis;

namespace Chirps.Iggy.Protocol.Records;

/// <summary>A consumer group of a server.</summary>
/// <param name="Id">Its id, from 0.</param>
/// <param name="Partitions">Number of partitions of its topic.</param>
/// <param name="Members">Number of members.</param>
/// <param name="Name">Its name.</param>
public sealed record GroupInfo(uint Id, uint Partitions, uint Members, string Name)
{
    internal void Write(WireBuffer buffer)
    {
        buffer.WriteUInt32(Id);
        buffer.WriteUInt32(Partitions);
        buffer.WriteUInt32(Members);
        buffer.WriteName(Name);
    }

    internal static bool TryRead(ref WireReader reader, [NotNullWhen(true)] out GroupInfo? group)
    {
        group = null;
        if (!reader.TryReadUInt32(out var id) || !reader.TryReadUInt32(out var partitions) || !reader.TryReadUInt32(out var members) || !reader.TryReadName(out var name))
        {
            return false;
        }

        group = new GroupInfo(id, partitions, members, name);
        return true;
    }
}
