using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Chirps.Quic;

/// <summary>Certificate chains that were verified recently with one set of authorities. Verifying the same bytes again would cost half of a
/// handshake's work, with the same result. Any thread.</summary>
/// <remarks>Only successes are stored, and only until the certificate expires or <see cref="Memory"/> has passed, so that an expired authority
/// is noticed by then. Each set of authorities has its own instance.</remarks>
internal sealed class VerifiedChains
{
    /// <summary>How long a chain is accepted without being verified again.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromMinutes(10);

    /// <summary>Maximum number of chains; when it is exceeded, all are removed.</summary>
    public const int Max = 1024;

    private const int ChainBytesMax = 8192;

    private readonly Lock _lock = new();
    private readonly Dictionary<ChainKey, Entry> _entries = [];

    /// <summary>Returns the key of a chain: a hash of its bytes and purpose; the default when the chain is too long to be stored.</summary>
    /// <param name="chain">The certificates, each with its length before it, so that different chains never have the same bytes.</param>
    /// <param name="peerIsClient">Whether the chain is that of a client; otherwise of a server.</param>
    public static ChainKey KeyOf(ReadOnlySpan<byte> chain, bool peerIsClient)
    {
        if (chain.Length > ChainBytesMax)
        {
            return default;
        }

        Span<byte> bytes = stackalloc byte[ChainBytesMax + 1];
        bytes[0] = peerIsClient ? (byte)1 : (byte)0;
        chain.CopyTo(bytes[1..]);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes[..(chain.Length + 1)], hash);
        return new ChainKey(BinaryPrimitives.ReadUInt128BigEndian(hash), BinaryPrimitives.ReadUInt128BigEndian(hash[16..]));
    }

    /// <summary>Whether a chain was verified recently.</summary>
    public bool TryGet(ChainKey key, DateTimeOffset now, out TransportIdentity identity, out DateTimeOffset notAfter)
    {
        lock (_lock)
        {
            var good = _entries.TryGetValue(key, out var entry) && now >= entry.Since && now < entry.Since + Memory && now < entry.NotAfter;
            (identity, notAfter) = good ? (entry.Identity, entry.NotAfter) : default;
            return good;
        }
    }

    /// <summary>Stores a chain that was just verified.</summary>
    public void Add(ChainKey key, DateTimeOffset now, TransportIdentity identity, DateTimeOffset notAfter)
    {
        if (key == default)
        {
            return;
        }

        lock (_lock)
        {
            if (_entries.Count >= Max)
            {
                _entries.Clear();
            }

            _entries[key] = new Entry(now, identity, notAfter);
        }
    }

    /// <summary>SHA-256 of a chain and its purpose.</summary>
    internal readonly record struct ChainKey(UInt128 High, UInt128 Low);

    private readonly record struct Entry(DateTimeOffset Since, TransportIdentity Identity, DateTimeOffset NotAfter);
}
