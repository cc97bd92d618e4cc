using System.ComponentModel;
using System.Security.Cryptography;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Engine.Carrier;

/// <summary>Opens packets of plain UDP: accepts each authentic packet once and refuses everything else. Not thread-safe.</summary>
/// <remarks>
/// Cheap checks run first, the cipher last. A packet that is not authentic is not remembered. An authentic packet proves that its sender
/// has the key, not which member it is: any holder of the key can send as any member.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PacketOpener : IDisposable
{
    private readonly ulong _cluster;
    private readonly ulong _self;
    private readonly PacketLimits _limits;
    private readonly PacketGate _gate;
    private readonly RecentTable<ulong, SenderSession> _sessions;

    /// <summary>Creates the opener of a node.</summary>
    /// <param name="cluster">The cluster's name.</param>
    /// <param name="self">This node.</param>
    /// <param name="limits">The limits.</param>
    public PacketOpener(string cluster, MemberId self, PacketLimits limits)
    {
        ArgumentNullException.ThrowIfNull(limits);
        _cluster = PacketSealer.HashOf(cluster);
        _self = self.Hash;
        _limits = limits;
        _gate = new PacketGate(limits);
        _sessions = new RecentTable<ulong, SenderSession>(limits.PeersMax);
    }

    /// <summary>The number of senders and sources remembered.</summary>
    internal (int Senders, int Sources) Remembered => (_sessions.Count, _gate.Count);

    /// <summary>Returns the hash of the sender's name from the header alone, or 0 when the header is invalid. The name is not authenticated.</summary>
    /// <param name="packet">A packet that was refused after its header had been read.</param>
    public static ulong SenderOf(ReadOnlySpan<byte> packet) => PacketFormat.Read(packet, packet.Length, out var header) == PacketFault.None ? header.Sender : 0;

    /// <summary>Opens a packet. Never throws, whatever the input. A refused packet leaves no trace except the tokens it used.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="ring">The keys.</param>
    /// <param name="source">The address it came from.</param>
    /// <param name="packet">The packet.</param>
    /// <param name="datagram">The destination for the membership datagram, as long as the packet.</param>
    /// <param name="length">The length of the datagram.</param>
    /// <returns>The reason for a refusal; <see cref="PacketFault.None"/> when there is none.</returns>
    public PacketFault Open(MeshInstant now, PacketKeyRing ring, MemberAddress source, ReadOnlySpan<byte> packet, Span<byte> datagram, out int length)
    {
        ArgumentNullException.ThrowIfNull(ring);
        // The order matters: each step costs more than the one before and can be reached by fewer senders.
        //   1. what the header shows: format, checksum, cluster, sender, process, counter
        //   2. whether the source is within its rate limit
        //   3. the cipher, and whether the datagram inside names the same sender
        //   4. only then the node remembers anything: the process, the counter, the source
        length = 0;
        var fault = PacketFormat.Read(packet, _limits.PacketBytesMax, out var header);
        SenderSession? session = null;
        if (fault == PacketFault.None)
        {
            fault = CheckHeader(now, header, out session);
        }

        if (fault != PacketFault.None)
        {
            return fault;
        }

        if (ring.Find(header.Key) is not { } key)
        {
            return PacketFault.UnknownKey;
        }

        // A packet whose sender and address are both known uses the source's own tokens, and only once it is authentic: anyone can
        // forge the address. All other packets share one bucket, and pay before the cipher runs.
        var isExpected = session is not null && _gate.Knows(source);
        fault = isExpected ? _gate.CheckExpected(now, source) : _gate.TakeUnknown(now);
        if (fault != PacketFault.None)
        {
            return fault;
        }

        var known = session?.CipherFor(key);
        var cipher = known ?? key.CipherOf(_cluster, header.Sender, header.Generation);
        datagram = datagram[..(packet.Length - PacketFormat.OverheadBytes)];
        fault = TryDecrypt(cipher, header, packet, datagram) ? CheckSender(header, datagram) : PacketFault.NotAuthentic;
        if (isExpected && fault == PacketFault.None)
        {
            fault = _gate.Take(now, source);
        }
        else if (isExpected)
        {
            _gate.CountFailure(now, source);
        }

        if (fault != PacketFault.None)
        {
            if (known is null)
            {
                cipher.Dispose();
            }

            return fault;
        }

        Remember(now, header, session, key, cipher);
        _gate.Remember(now, source);
        length = datagram.Length;
        return PacketFault.None;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var session in _sessions.Clear())
        {
            session.Dispose();
        }
    }

    private static PacketFault CheckSender(in PacketHeader header, ReadOnlySpan<byte> datagram)
        => PacketFormat.IsOf(header, datagram) ? PacketFault.None : PacketFault.SenderMismatch;

    /// <summary>Checks what the header alone shows. The session is that of the process the packet names, if it is known.</summary>
    private PacketFault CheckHeader(MeshInstant now, in PacketHeader header, out SenderSession? session)
    {
        session = null;
        if (header.ClusterTag != PacketSealer.TagOf(_cluster))
        {
            return PacketFault.WrongCluster;
        }

        if (header.Sender == _self)
        {
            return PacketFault.FromSelf;
        }

        // Either a later process of a known sender, or a forgery. Until the cipher has decided,
        // the sender counts as unknown, and the session of the earlier process stays.
        if (!_sessions.TryGet(header.Sender, now, out var known) || header.Generation > known.Generation)
        {
            return PacketFault.None;
        }

        if (header.Generation < known.Generation)
        {
            return PacketFault.FormerProcess;
        }

        session = known;
        return known.Window.IsFresh(header.Counter) ? PacketFault.None : PacketFault.Replayed;
    }

    private bool TryDecrypt(ChaCha20Poly1305 cipher, in PacketHeader header, ReadOnlySpan<byte> packet, Span<byte> datagram)
    {
        Span<byte> associated = stackalloc byte[PacketFormat.AssociatedBytes];
        // The receiver's name is not in the packet, only in the authenticated data. So a packet for another member fails here.
        PacketFormat.WriteAssociated(associated, packet, _cluster, header.IsBound ? _self : 0);
        Span<byte> nonce = stackalloc byte[PacketSealer.NonceBytes];
        PacketSealer.WriteNonce(nonce, header.Counter);
        var body = packet[PacketFormat.HeaderBytes..^PacketFormat.ChecksumBytes];
        try
        {
            cipher.Decrypt(nonce, body[..datagram.Length], body[datagram.Length..], datagram, associated);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            // The platform reports a wrong tag only by an exception; the gate limits how often.
            return false;
        }
    }

    private void Remember(MeshInstant now, in PacketHeader header, SenderSession? session, PacketKey key, ChaCha20Poly1305 cipher)
    {
        if (session is null)
        {
            // Not before the packet is authentic: a forged generation must not lock out the real process.
            session = new SenderSession(header.Generation);
            _sessions.Set(header.Sender, now, session)?.Dispose();
        }

        session.Keep(key, cipher);
        session.Window.Take(header.Counter);
    }
}
