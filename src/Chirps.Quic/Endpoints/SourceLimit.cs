using System.Net;

namespace Chirps.Quic;

/// <summary>Limits the incoming handshakes of each source, so that one that floods cannot block the others. Any thread.</summary>
/// <remarks>A source is an IPv4 address or an IPv6 /64 prefix, which one host commonly has.</remarks>
/// <param name="most">Handshakes that one source may have in progress.</param>
internal sealed class SourceLimit(int most)
{
    private const int Ipv6PrefixBytes = 8;

    private readonly Lock _lock = new();
    private readonly Dictionary<UInt128, int> _pending = [];

    /// <returns>False, with nothing counted, when the source has reached its limit.</returns>
    public bool TryTake(IPAddress source)
    {
        var key = KeyOf(source);
        lock (_lock)
        {
            var count = _pending.GetValueOrDefault(key);
            if (count >= most)
            {
                return false;
            }

            _pending[key] = count + 1;
            return true;
        }
    }

    public void Return(IPAddress source)
    {
        var key = KeyOf(source);
        lock (_lock)
        {
            if (_pending[key] == 1)
            {
                _pending.Remove(key);
            }
            else
            {
                _pending[key]--;
            }
        }
    }

    private static UInt128 KeyOf(IPAddress source)
    {
        Span<byte> bytes = stackalloc byte[16];
        source.TryWriteBytes(bytes, out var length);
        if (length == 16 && !source.IsIPv4MappedToIPv6)
        {
            bytes[Ipv6PrefixBytes..].Clear();
        }

        return System.Runtime.InteropServices.MemoryMarshal.Read<UInt128>(bytes);
    }
}
