using System.Security.Cryptography;

namespace Chirps.Engine.Carrier;

/// <summary>The state of one sender in the opener: its newest process, the counters received from it, and the cipher used last.</summary>
internal sealed class SenderSession(ulong generation) : IDisposable
{
    private PacketKey? _key;
    private ChaCha20Poly1305? _cipher;

    /// <summary>The generation of the process.</summary>
    public ulong Generation { get; } = generation;

    /// <summary>The counters received, under any key: the process has one counter for all of them.</summary>
    public ReplayWindow Window { get; } = new();

    /// <summary>Returns the cached cipher if it was derived from this key.</summary>
    public ChaCha20Poly1305? CipherFor(PacketKey key) => ReferenceEquals(_key, key) ? _cipher : null;

    /// <summary>Caches the cipher that just opened a packet.</summary>
    public void Keep(PacketKey key, ChaCha20Poly1305 cipher)
    {
        if (!ReferenceEquals(_cipher, cipher))
        {
            _cipher?.Dispose();
            _cipher = cipher;
        }

        _key = key;
    }

    public void Dispose() => _cipher?.Dispose();
}
