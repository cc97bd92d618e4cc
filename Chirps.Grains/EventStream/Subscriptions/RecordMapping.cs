using System.Buffers.Binary;
using System.Text;
using Chirps.Channels.StreamSubscriptions;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Converts between Orleans' subscriptions and their records, which nodes without Orleans read too.</summary>
internal static class RecordMapping
{
    public static ExplicitRecord ToRecord(this PubSubSubscriptionState state, string cluster, long run)
    {
        var (stream, text) = (state.Stream.StreamId, state.Stream.StreamId.ToString());
        var parsed = Parse(text);
        var isPlain = parsed == stream && parsed.Namespace.Length == stream.Namespace.Length;
        return new ExplicitRecord(text, state.SubscriptionId.Guid, state.Consumer.Type.ToString()!, state.Consumer.Key.Value.ToArray(), cluster)
        {
            Run = run,
            Filter = string.IsNullOrWhiteSpace(state.FilterData) ? "" : state.FilterData,
            ExactStream = isPlain ? [] : [(byte)stream.Namespace.Length, (byte)(stream.Namespace.Length >> 8), .. stream.FullKey.Span],
        };
    }

    public static PubSubSubscriptionState ToState(this ExplicitRecord record, string provider)
        => new(GuidId.GetGuidId(record.Id), new QualifiedStreamId(provider, record.StreamId()), record.Grain()) { FilterData = record.Filter.Length > 0 ? record.Filter : null! };

    public static GrainId Grain(this ExplicitRecord record) => new(GrainType.Create(record.Class), new IdSpan(record.Key));

    public static StreamId StreamId(this ExplicitRecord record)
    {
        if (record.ExactStream.Length == 0)
        {
            return Parse(record.Stream);
        }

        var length = BinaryPrimitives.ReadUInt16LittleEndian(record.ExactStream);
        var bytes = record.ExactStream.AsSpan(sizeof(ushort));

        // Only the overload for texts takes an empty key.
        return length == bytes.Length ? Orleans.Runtime.StreamId.Create(Encoding.UTF8.GetString(bytes), "") : Orleans.Runtime.StreamId.Create(bytes[..length], bytes[length..]);
    }

    private static StreamId Parse(string text) => text.Split('/', 2) is [var space, var key] ? Orleans.Runtime.StreamId.Create(space, key) : default;
}
