using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Identifies a consumer group to get, delete, join, leave or sync.</summary>
/// <param name="Stream">The stream.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Group">The group.</param>
internal readonly record struct GroupTarget(IggyIdentifier Stream, IggyIdentifier Topic, IggyIdentifier Group) : IRequest<GroupTarget>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        Stream.Write(buffer);
        Topic.Write(buffer);
        Group.Write(buffer);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out GroupTarget request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!IggyIdentifier.TryRead(ref reader, out var stream)
            || !IggyIdentifier.TryRead(ref reader, out var topic)
            || !IggyIdentifier.TryRead(ref reader, out var group))
        {
            return false;
        }

        request = new GroupTarget(stream, topic, group);
        return true;
    }
}
