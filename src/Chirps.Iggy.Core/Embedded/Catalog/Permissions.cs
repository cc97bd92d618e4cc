using System.Runtime.CompilerServices;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The decoded permissions of a user.</summary>
/// <remarks>
/// Wire format: a flag for each right in the order of <see cref="Rights"/>; whether streams follow; for each stream its id u32,
/// the six flags from <see cref="Rights.ManageStreams"/> on, whether topics follow, for each topic its id u32, flags to manage,
/// read, poll and send, and whether another topic follows; then whether another stream follows.
/// </remarks>
internal sealed class Permissions
{
    private static readonly Rights[] _global = [.. Enum.GetValues<Rights>().Where(static right => right is not (Rights.None or Rights.All))];
    private static readonly Rights[] _ofStream = [Rights.ManageStreams, Rights.ReadStreams, Rights.ManageTopics, Rights.ReadTopics, Rights.Poll, Rights.Send];
    private static readonly Rights[] _ofTopic = [Rights.ManageTopics, Rights.ReadTopics, Rights.Poll, Rights.Send];

    // The arrays are immutable and belong to users of the catalog, so each one is decoded once.
    private static readonly ConditionalWeakTable<byte[], Permissions> _known = [];

    private readonly Dictionary<uint, Rights> _streams = [];
    private readonly Dictionary<(uint Stream, uint Topic), Rights> _topics = [];
    private Rights _everywhere;

    /// <summary>All rights, encoded.</summary>
    public static byte[] OfRoot { get; } = [.. _global.Select(static _ => (byte)1), 0];

    /// <summary>Whether bytes are valid encoded permissions.</summary>
    public static bool AreValid(ReadOnlySpan<byte> encoded) => new Permissions().TryRead(encoded);

    /// <summary>Decodes permissions. Empty bytes grant no rights.</summary>
    public static Permissions Of(byte[] encoded) => _known.GetValue(encoded, static bytes =>
    {
        var permissions = new Permissions();
        return permissions.TryRead(bytes) ? permissions : new Permissions();
    });

    /// <summary>Returns the rights that apply to a topic, to a stream, or globally.</summary>
    public Rights At(uint? stream, uint? topic)
        => _everywhere
            | (stream is { } inStream ? _streams.GetValueOrDefault(inStream) : Rights.None)
            | (stream is { } ofStream && topic is { } inTopic ? _topics.GetValueOrDefault((ofStream, inTopic)) : Rights.None);

    private static bool TryReadRights(ref WireReader reader, Rights[] order, out Rights rights)
    {
        rights = Rights.None;
        foreach (var right in order)
        {
            if (!reader.TryReadFlag(out var has))
            {
                return false;
            }

            rights |= has ? right : Rights.None;
        }

        return true;
    }

    private bool TryRead(ReadOnlySpan<byte> encoded)
    {
        var reader = new WireReader(encoded);
        if (!TryReadRights(ref reader, _global, out _everywhere) || !reader.TryReadFlag(out var hasStream))
        {
            return false;
        }

        while (hasStream)
        {
            if (!reader.TryReadUInt32(out var stream) || !TryReadRights(ref reader, _ofStream, out var rights) || !reader.TryReadFlag(out var hasTopic))
            {
                return false;
            }

            _streams[stream] = rights;
            while (hasTopic)
            {
                if (!reader.TryReadUInt32(out var topic) || !TryReadRights(ref reader, _ofTopic, out rights) || !reader.TryReadFlag(out hasTopic))
                {
                    return false;
                }

                _topics[(stream, topic)] = rights;
            }

            if (!reader.TryReadFlag(out hasStream))
            {
                return false;
            }
        }

        return reader.IsEmpty;
    }
}
