using System.ComponentModel;
using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;

namespace Chirps.Engine.Carrier;

/// <summary>Seals the membership datagrams of one process for plain UDP (ChaCha20-Poly1305, RFC 8439). Not thread-safe.</summary>
/// <remarks>
/// <para><b>A nonce is never reused under one cipher key.</b> The cipher key is derived from the shared key, the cluster, the sender and its
/// generation, so it differs between any two senders and between any two processes of one sender: a generation is higher than every earlier
/// one of its name, and is on disk before the process sends (a node that cannot write it does not start). Within a process the nonce is
/// <c>_counter</c> alone. Only <see cref="Seal"/> advances it, once per call, and refuses after the last of 2^48. So each pair of
/// cipher key and nonce belongs to one packet of one process.</para>
/// <para>The counter starts at a random value. This is a second line of defense against operator mistakes: two processes started under one name
/// in the same millisecond from copies of one data directory, or a lost directory and a clock that was set back. The argument above does not need it.
/// Senders are identified by the 64-bit hash of their names, as everywhere in membership: among 1,000 names a collision has a probability of 3e-14.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PacketSealer : IDisposable
{
    /// <summary>The bytes a packet adds to the membership datagram.</summary>
    public const int OverheadBytes = PacketFormat.OverheadBytes;

    /// <summary>The length of a nonce in bytes (RFC 8439, section 2.8).</summary>
    internal const int NonceBytes = 12;

    private readonly ulong _cluster;
    private readonly ulong _sender;
    private ulong _generation;
    private ulong _counter;
    private PacketKey? _key;
    private ChaCha20Poly1305? _cipher;

    /// <summary>Creates the sealer of one process.</summary>
    /// <param name="cluster">The cluster's name.</param>
    /// <param name="self">The sender.</param>
    /// <param name="generation">The generation of the process: higher than every earlier one of the name, and at most <see cref="GenerationMax"/>.</param>
    /// <param name="entropy">Random bits that determine the first counter, one of 2^47 values.</param>
    public PacketSealer(string cluster, MemberId self, Generation generation, ulong entropy)
    {
        _cluster = HashOf(cluster);
        _sender = self.Hash;
        Renew(generation);
        // In the lower half, which leaves at least 2^47 packets: four years at a million per second.
        _counter = entropy & (PacketFormat.FieldMax >> 1);
    }

    /// <summary>The highest generation a packet can carry: Unix milliseconds until the year 10889.</summary>
    public static Generation GenerationMax { get; } = new(PacketFormat.FieldMax);

    /// <summary>Sets the first counter, for tests of the last one.</summary>
    internal ulong Counter
    {
        init => _counter = value;
    }

    /// <summary>Seals a datagram.</summary>
    /// <param name="ring">The keys; the current one seals the datagram.</param>
    /// <param name="receiver">The member the datagram is for; no other accepts it. The default value when only an address is known.</param>
    /// <param name="datagram">The membership datagram.</param>
    /// <param name="packet">The destination, <see cref="OverheadBytes"/> longer than the datagram.</param>
    /// <returns>The bytes written; 0 when the process has used all its counters.</returns>
    public int Seal(PacketKeyRing ring, MemberId receiver, ReadOnlySpan<byte> datagram, Span<byte> packet)
    {
        ArgumentNullException.ThrowIfNull(ring);
        if (_counter >= PacketFormat.FieldMax)
        {
            return 0;
        }

        Use(ring.Current);
        // Before the cipher runs: if anything below throws, the counter is lost, but never used twice.
        _counter++;
        packet = packet[..(datagram.Length + OverheadBytes)];
        PacketFormat.WriteHeader(packet, new PacketHeader(!receiver.IsDefault, ring.Current.Id, TagOf(_cluster), _sender, _generation, _counter));
        Span<byte> associated = stackalloc byte[PacketFormat.AssociatedBytes];
        PacketFormat.WriteAssociated(associated, packet, _cluster, receiver.IsDefault ? 0 : receiver.Hash);
        Span<byte> nonce = stackalloc byte[NonceBytes];
        WriteNonce(nonce, _counter);
        var sealedBytes = packet.Slice(PacketFormat.HeaderBytes, datagram.Length);
        _cipher!.Encrypt(nonce, datagram, sealedBytes, packet.Slice(PacketFormat.HeaderBytes + datagram.Length, PacketFormat.TagBytes), associated);
        PacketFormat.WriteChecksum(packet);
        return packet.Length;
    }

    /// <summary>Continues under another generation of the same process. The cipher key changes with it, so the counter need not restart.</summary>
    /// <param name="generation">The generation: higher than every earlier one of the name, already on disk, and at most <see cref="GenerationMax"/>.</param>
    public void Renew(Generation generation)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(generation.Value, GenerationMax.Value, nameof(generation));
        _generation = generation.Value;
        _key = null;
    }

    /// <inheritdoc/>
    public void Dispose() => _cipher?.Dispose();

    /// <summary>Returns the hash that identifies a cluster.</summary>
    internal static ulong HashOf(string cluster) => NameHasher.Of(Encoding.UTF8.GetBytes(cluster));

    /// <summary>Returns the byte of a cluster's hash that is sent unencrypted.</summary>
    internal static byte TagOf(ulong cluster) => (byte)(cluster >> 56);

    /// <summary>Writes the nonce of a packet: six zero bytes, then the 48-bit counter.</summary>
    internal static void WriteNonce(Span<byte> nonce, ulong counter)
    {
        nonce.Clear();
        PacketFormat.WriteUInt48(nonce[6..], counter);
    }

    private void Use(PacketKey key)
    {
        if (!ReferenceEquals(_key, key))
        {
            _cipher?.Dispose();
            _cipher = key.CipherOf(_cluster, _sender, _generation);
            _key = key;
        }
    }
}
