using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Consensus.Leases;

/// <summary>Tells the members which shards keep failing on this node, and decides which node stands in for a shard that fails on its owner.</summary>
/// <remarks>The owner and its stand-in both wait in line for the shard's lease, like two leaders. So the owner tries again if no other node takes the shard.</remarks>
internal sealed class FailingShards(INodeContext node, Setbacks setbacks, ShardCount count)
{
    /// <summary>The name is hashed, so that the longest one fits into a key. The value has one bit for each shard.</summary>
    private readonly string _key = ReservedKeys.FailingShards + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(count.Name)), 0, 16);

    private byte[] _announced = [];
    private Dictionary<NodeId, ReadOnlyMemory<byte>> _byNode = [];
    private ulong _versions;

    /// <summary>Announces the failing shards of this node, and reads those of all members.</summary>
    /// <returns>Whether they have changed.</returns>
    public async Task<bool> UpdateAsync(CancellationToken cancellationToken)
    {
        await AnnounceAsync(OwnBits(), cancellationToken).ConfigureAwait(false);
        var (byNode, versions) = (new Dictionary<NodeId, ReadOnlyMemory<byte>>(), 0UL);
        foreach (var state in node.ClusterState)
        {
            if (state.Find(_key) is { } entry)
            {
                byNode[new NodeId(state.Owner.ToString())] = entry.Value;
                versions = (versions * 31) + (ulong)HashCode.Combine(state.Owner, state.Generation, entry.Version);
            }
        }

        var hasChanged = versions != _versions;
        (_byNode, _versions) = (byNode, versions);
        return hasChanged;
    }

    /// <summary>Removes the announcement, because this node no longer takes part.</summary>
    public Task WithdrawAsync() => AnnounceAsync([], CancellationToken.None);

    /// <summary>Whether this node is the owner of a shard, or its stand-in.</summary>
    public bool RunsHere(int shard, OwnerView view)
    {
        var (self, lease) = (new NodeId(node.Self.ToString()), count.LeaseOf(shard));
        if (view.OwnersOf(lease, 1) is not [var owner])
        {
            return false;
        }

        if (owner == self || !Fails(owner, shard))
        {
            return owner == self;
        }

        // A node of 0.5 or older does not know that it should stand in.
        var others = view.OwnersOf(lease, int.MaxValue).Skip(1).Where(other => other == self || !MemberVersion.IsAtMost05(node.ClusterState.Of(MemberId.Parse(other.Value))));
        return others.FirstOrDefault(other => other == self || !Fails(other, shard)) == self;
    }

    private bool Fails(NodeId member, int shard) => _byNode.TryGetValue(member, out var bits) && shard / 8 < bits.Length && (bits.Span[shard / 8] & (1 << (shard % 8))) != 0;

    private byte[] OwnBits()
    {
        byte[] bits = [];
        foreach (var (lease, _, _) in setbacks.Failing())
        {
            var number = lease.AsSpan(lease.LastIndexOf('/') + 1);
            if (int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var shard) && shard < count.Own && lease == count.LeaseOf(shard))
            {
                Array.Resize(ref bits, Math.Max(bits.Length, (shard / 8) + 1));
                bits[shard / 8] |= (byte)(1 << (shard % 8));
            }
        }

        return bits;
    }

    /// <summary>If the key-values of this node have no room, its shards are only tried again here.</summary>
    private async Task AnnounceAsync(byte[] bits, CancellationToken cancellationToken)
    {
        if (!bits.AsSpan().SequenceEqual(_announced))
        {
            await (bits.Length > 0 ? node.SetReservedAsync(_key, bits, cancellationToken) : node.DeleteReservedAsync(_key, cancellationToken)).ConfigureAwait(false);
            _announced = bits;
        }
    }
}
