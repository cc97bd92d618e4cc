using System.Security.Cryptography;
using System.Text;
using Orleans.Providers.Streams.Common;

namespace Chirps.Grains.EventStream;

/// <summary>The payload of a message in a provider's channel: the events of one call to publish, or the notice that a subscription has changed.</summary>
/// <param name="Stream">The stream.</param>
/// <param name="Count">The number of events; 0 in a notice.</param>
/// <param name="Events">A serialized array of objects. Only subscribers deserialize it, so the reading silo need not know the types.</param>
/// <param name="Context">The publisher's serialized <see cref="RequestContext"/>, if it had one.</param>
/// <param name="Subscription">In a notice, the subscription that begins or ends.</param>
[GenerateSerializer, Immutable, Alias("Chirps.StoredEvents")]
internal sealed record StoredEvents(
    [property: Id(0)] StreamId Stream, [property: Id(1)] int Count, [property: Id(2)] byte[]? Events, [property: Id(3)] byte[]? Context, [property: Id(4)] Guid? Subscription = null)
{
    private const int NameBytesMax = 255;

    /// <summary>So many characters of up to three bytes leave room for a hash.</summary>
    private const int PrefixLength = 64;

    /// <summary>In a notice, the token with which a grain has subscribed.</summary>
    [Id(5)]
    public EventSequenceToken? Start { get; init; }

    /// <summary>Returns the ordering key of a stream's messages. It selects the partition, so it must never change. Two streams may have the same one.</summary>
    public static string KeyOf(StreamId stream) => Shorten($"{stream.GetNamespace()}/{stream.GetKeyAsString()}");

    /// <summary>Returns a text that fits into the key or topic of a message.</summary>
    public static string Shorten(string name)
    {
        if (Encoding.UTF8.GetByteCount(name) <= NameBytesMax)
        {
            return name;
        }

        var length = char.IsHighSurrogate(name[PrefixLength - 1]) ? PrefixLength - 1 : PrefixLength;
        return $"{name[..length]}~{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, 16)}";
    }
}
