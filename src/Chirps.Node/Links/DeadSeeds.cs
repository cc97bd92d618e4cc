using System.Collections.Concurrent;
using Chirps.Engine.Membership;

namespace Chirps.Node.Links;

/// <summary>Seed addresses whose last dial failed, or reached this node itself. Thread-safe.</summary>
internal sealed class DeadSeeds
{
    /// <summary>How many addresses are remembered: more than a node tries at a time.</summary>
    public const int AddressesMax = 256;

    private readonly ConcurrentDictionary<MemberAddress, bool> _addresses = new();

    public bool Contains(MemberAddress address) => _addresses.ContainsKey(address);

    public void Add(MemberAddress address)
    {
        if (_addresses.Count >= AddressesMax)
        {
            // Most are old results of DNS names. An address that is still tried is added again when its next dial fails.
            _addresses.Clear();
        }

        _addresses[address] = true;
    }

    public void Remove(MemberAddress address) => _addresses.TryRemove(address, out _);
}
