using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The session state that VSR frames carry. In 0.12, the connections of a client share it. The classic dialect does not use it. Thread-safe after the login.</summary>
/// <param name="clientId">A random, non-zero id, new for every login.</param>
internal sealed class WireSession(UInt128 clientId)
{
    private ulong _requestNumber = 1;
    private ulong _metadataNumber;

    /// <summary>The client id.</summary>
    public UInt128 ClientId { get; } = clientId;

    /// <summary>The session id from the login; 0 before it.</summary>
    public ulong Session { get; set; }

    /// <summary>The highest metadata change number reported to this client. Later reads must reflect at least this change (0.12).</summary>
    public ulong MetadataNumber => Volatile.Read(ref _metadataNumber);

    /// <summary>The number of the next request. In 0.11, only metadata changes and logouts advance it; in 0.12, every request after the login does.</summary>
    public ulong RequestNumber
    {
        get => Volatile.Read(ref _requestNumber);
        set => Volatile.Write(ref _requestNumber, value);
    }

    /// <summary>Creates the state for a new login.</summary>
    public static WireSession WithRandomId()
    {
        Span<byte> bytes = stackalloc byte[16];
        RandomNumberGenerator.Fill(bytes);
        // A client id must not be 0.
        bytes[0] |= 1;
        return new WireSession(BinaryPrimitives.ReadUInt128LittleEndian(bytes));
    }

    /// <summary>Returns the number of the next request, and advances it.</summary>
    public ulong TakeRequestNumber() => Interlocked.Increment(ref _requestNumber) - 1;

    /// <summary>Records the number of a metadata change.</summary>
    public void Observe(ulong metadataNumber)
    {
        for (var known = MetadataNumber; known < metadataNumber; known = MetadataNumber)
        {
            Interlocked.CompareExchange(ref _metadataNumber, metadataNumber, known);
        }
    }
}
