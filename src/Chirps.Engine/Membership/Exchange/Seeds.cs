using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>The addresses to join through, with the order and the timing of the attempts.</summary>
/// <remarks>Exponential backoff with jitter, so that nodes that start together do not retry in step.</remarks>
/// <param name="settings">The settings.</param>
/// <param name="random">The random number generator.</param>
internal sealed class Seeds(SwimSettings settings, SeededRandom random)
{
    /// <summary>The number of seeds asked in one attempt.</summary>
    public const int PerAttempt = 3;

    /// <summary>The maximum number of seeds; the oldest are dropped first.</summary>
    public const int AddressesMax = 64;

    private readonly List<MemberAddress> _addresses = [];
    private readonly HashSet<MemberAddress> _former = [];
    private readonly HashSet<MemberAddress> _unproven = [];
    private readonly HashSet<MemberAddress> _recorded = [];
    private int _cursor;
    private int _attempts;

    /// <summary>The number of seeds.</summary>
    public int Count => _addresses.Count;

    /// <summary>Whether there are addresses, and all are those of members known before the start.</summary>
    public bool HasOnlyFormer => _addresses.Count > 0 && _addresses.TrueForAll(_former.Contains);

    /// <summary>All seeds, in the order they are tried.</summary>
    public IReadOnlyList<MemberAddress> Addresses => _addresses;

    /// <summary>Adds seeds, except duplicates and this node itself, and resets the backoff.</summary>
    /// <param name="addresses">The addresses.</param>
    /// <param name="self">The address of this node.</param>
    /// <returns>Whether one of them was new, or was only remembered so far.</returns>
    public bool Add(IReadOnlyList<MemberAddress> addresses, MemberAddress self)
    {
        // A remembered address that becomes a seed is asked again, this time to join.
        _addresses.RemoveAll(address => _unproven.Contains(address) && addresses.Contains(address));
        var before = _addresses.Count;
        foreach (var address in addresses)
        {
            _former.Remove(address);
            _recorded.Remove(address);
            _unproven.Remove(address);
            if (IsNew(address, self))
            {
                _addresses.Add(address);
            }
        }

        if (_addresses.Count > AddressesMax)
        {
            // Addresses that a name server has long replaced must not accumulate.
            var surplus = _addresses.Count - AddressesMax;
            _addresses.RemoveRange(0, surplus);
            before = Math.Max(0, before - surplus);
        }

        _attempts = 0;
        // New ones first: the others have already been asked.
        _cursor = before;
        random.Shuffle(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_addresses)[before..]);
        return _addresses.Count > before;
    }

    /// <summary>Adds the addresses of members known before the start, in their order. They never displace a seed.</summary>
    /// <param name="addresses">The addresses.</param>
    /// <param name="self">The address of this node.</param>
    /// <param name="needProof">Whether the node at each must show that it belongs to this mesh.</param>
    /// <returns>Whether one of them was new.</returns>
    public bool AddFormer(IReadOnlyList<MemberAddress> addresses, MemberAddress self, bool needProof)
    {
        var before = _addresses.Count;
        foreach (var address in addresses.Where(address => IsNew(address, self)).Take(AddressesMax - before))
        {
            _addresses.Add(address);
            _former.Add(address);
            if (needProof)
            {
                _unproven.Add(address);
            }
        }

        (_attempts, _cursor) = (0, before);
        return _addresses.Count > before;
    }

    /// <summary>Replaces the recorded addresses. They are asked first, in their order, and never displace a seed.</summary>
    /// <param name="addresses">The addresses.</param>
    /// <param name="self">The address of this node.</param>
    public void ReplaceRecorded(IReadOnlyList<MemberAddress> addresses, MemberAddress self)
    {
        // A record proves what a remembered address cannot: that its node belongs to this mesh.
        _addresses.RemoveAll(address => _recorded.Contains(address) || (_former.Contains(address) && addresses.Contains(address)));
        _former.ExceptWith(addresses);
        _unproven.ExceptWith(addresses);

        // Remembered addresses can fill the list, so one attempt always has room.
        var room = Math.Max(PerAttempt, AddressesMax - _addresses.Count);
        MemberAddress[] added = [.. addresses.Distinct().Where(address => IsNew(address, self)).Take(room)];
        _recorded.Clear();
        _recorded.UnionWith(added);
        _addresses.InsertRange(0, added);
        if (added.Length > 0)
        {
            (_attempts, _cursor) = (0, 0);
        }
    }

    /// <summary>Returns whether an address is only remembered, and its node has not shown yet that it belongs to this mesh.</summary>
    public bool NeedsProof(MemberAddress address) => _unproven.Contains(address);

    public void Prove(MemberAddress address) => _unproven.Remove(address);

    /// <summary>Removes the members known before the start, unless they have been added as seeds since.</summary>
    public void ForgetFormer()
    {
        _addresses.RemoveAll(_former.Contains);
        _former.Clear();
        _unproven.Clear();
    }

    /// <summary>Returns the next seed to ask, round robin.</summary>
    public MemberAddress Next()
    {
        if (_cursor >= _addresses.Count)
        {
            _cursor = 0;
        }

        return _addresses[_cursor++];
    }

    /// <summary>Returns how long to wait for an answer to the current attempt.</summary>
    public TimeSpan NextDelay()
    {
        var doubled = settings.JoinRetry * Math.Pow(2, Math.Min(_attempts++, 16));
        var delay = doubled < settings.JoinRetryMax ? doubled : settings.JoinRetryMax;
        return delay + random.NextDuration(delay / 2);
    }

    private bool IsNew(MemberAddress address, MemberAddress self) => !address.IsDefault && address != self && !_addresses.Contains(address);
}
