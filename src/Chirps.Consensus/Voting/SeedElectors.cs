using System.Net;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <summary>Finds the members that the seeds of this node stand for. Not thread-safe.</summary>
internal sealed class SeedElectors(NodeOptions options, NameResolver resolver, TimeProvider time)
{
    private static readonly TimeSpan _refreshInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Seed> _seeds = [];

    /// <summary>Returns the seeds with the addresses that are known, and starts the look-ups that are due. A name with several addresses counts once for each.</summary>
    public Electorate Find(MembershipView members, CancellationToken cancellationToken)
    {
        if (options.Seeds.AreInStore)
        {
            return Electorate.None;
        }

        if (options.Seeds.Nodes.Count == 0)
        {
            return new Electorate([new Elector(members.Self.Id.ToString(), members.Self.Id)], IsNamed: false);
        }

        var electors = options.Seeds.Nodes.SelectMany(seed => Match(seed, Resolve(seed, cancellationToken), members));
        return new Electorate([.. electors.DistinctBy(static elector => elector.Node.IsDefault ? elector.Name : elector.Node.ToString())], IsNamed: false);
    }

    private IReadOnlyList<MemberAddress> Resolve(string name, CancellationToken cancellationToken)
    {
        if (!_seeds.TryGetValue(name, out var seed))
        {
            _seeds[name] = seed = new Seed(new SeedNames([name], resolver, time));
        }

        if (seed.LookUp is null || (seed.LookUp.IsCompleted && time.GetElapsedTime(seed.StartedAt) > _refreshInterval))
        {
            (seed.StartedAt, seed.LookUp) = (time.GetTimestamp(), LookUpAsync(seed, cancellationToken));
        }

        return seed.Addresses;

        static async Task LookUpAsync(Seed seed, CancellationToken cancellationToken) => seed.Addresses = (await seed.Names.ResolveAsync(cancellationToken).ConfigureAwait(false)).Addresses;
    }

    private IEnumerable<Elector> Match(string seed, IReadOnlyList<MemberAddress> resolved, MembershipView members)
    {
        // A host with addresses for IPv4 and IPv6 is one node.
        var family = members.Self.Address.ToIPEndPoint().AddressFamily;
        var addresses = resolved.Where(address => address.ToIPEndPoint().AddressFamily == family).Order().ToArray();
        if (addresses.Length == 0)
        {
            return [new Elector(seed, default)];
        }

        var isHostName = addresses.Length == 1 && !Endpoints.IsLiteral(seed);
        return addresses.Select(address => new Elector(addresses.Length == 1 ? seed : address.ToString(), MemberAt(address, isHostName, members)));
    }

    private MemberId MemberAt(MemberAddress address, bool isHostName, MembershipView members)
    {
        // A new node can have the address of one that has left.
        if (members.Members.Where(member => member.Address == address).MinBy(static member => member.Status) is { } exact)
        {
            return exact.Id;
        }

        // A node has further addresses if it listens on all of them, or is behind NAT. The local host name often resolves to a loopback address.
        var (seed, own) = (address.ToIPEndPoint(), members.Self.Address.ToIPEndPoint());
        var listening = Endpoints.TryParse(options.ListenAddress, out var configured) ? configured : own;
        var isAnyLocal = isHostName || Endpoints.IsWildcard(listening.Address);
        if (seed.Equals(listening) || (isAnyLocal && Endpoints.IsOwn(seed, own, options.AdvertiseAddress)))
        {
            return members.Self.Id;
        }

        // Another node on this machine, which advertises the address of a network card.
        var isLocal = IPAddress.IsLoopback(seed.Address) && !IPAddress.IsLoopback(own.Address);
        var neighbor = members.Members.FirstOrDefault(member => isLocal && member.Address.ToIPEndPoint().Equals(new IPEndPoint(own.Address, seed.Port)));
        return neighbor?.Id ?? default;
    }

    private sealed class Seed(SeedNames names)
    {
        private volatile IReadOnlyList<MemberAddress> _addresses = [];

        public SeedNames Names => names;

        public Task? LookUp { get; set; }

        public long StartedAt { get; set; }

        public IReadOnlyList<MemberAddress> Addresses
        {
            get => _addresses;
            set => _addresses = value;
        }
    }
}
