using System.Buffers.Binary;
using System.Globalization;

namespace Chirps.Consensus.Leases;

/// <summary>Agrees on the number of shards of a name. Shards of different numbers have keys in common, so they must never run at the same time. Thread-safe.</summary>
/// <remarks>
/// The number in force is an agreed value. To replace it, a node negates it, finds no shard's lease held, and writes its own unless the version has changed.
/// A shard acquires its lease first, and then reads the value and undoes a negation. So either the node finds the lease, or its write fails, or the shard finds the new number.
/// </remarks>
internal sealed class ShardCount(IAgreedValues values, ILeases leases, string name, int own)
{
    private readonly string _key = $"chirps/shards/{name}";

    public string Name => name;

    /// <summary>The number that this node was given.</summary>
    public int Own => own;

    public string LeaseOf(int shard) => string.Create(CultureInfo.InvariantCulture, $"{name}/{shard}");

    /// <summary>Puts this node's number in force, unless another one is still wanted or has shards that run.</summary>
    /// <returns>The number in force. If the caller holds the lease of a shard and gets its own number, that stays in force until the lease ends.</returns>
    public async Task<int> AgreeAsync(Func<int, bool> isWanted, CancellationToken cancellationToken)
    {
        while (true)
        {
            var stored = await values.ReadAsync(_key, cancellationToken).ConfigureAwait(false);
            var signed = BinaryPrimitives.TryReadInt32LittleEndian(stored.Value.Span, out var read) ? read : 0;
            var count = Math.Abs(signed);
            var isOther = count != 0 && count != own;
            if (signed == own || (isOther && (isWanted(count) || await IsRunningAsync(count, cancellationToken).ConfigureAwait(false))))
            {
                return count;
            }

            var next = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(next, isOther && signed > 0 ? -count : own);
            try
            {
                await values.WriteAsync(_key, next, stored.Version, cancellationToken).ConfigureAwait(false);
            }
            catch (WriteOutcomeUnknownException)
            {
                // The next read shows what is stored.
            }
            catch (ConsensusLimitException) when (count == 0)
            {
                return own; // other values have filled the voters, which must not stop all shards
            }
        }
    }

    private async Task<bool> IsRunningAsync(int count, CancellationToken cancellationToken)
    {
        var held = await leases.ListAsync(cancellationToken).ConfigureAwait(false);
        return Enumerable.Range(0, count).Select(LeaseOf).Intersect(held.Select(static lease => lease.Name)).Any();
    }
}
