namespace Chirps;

/// <summary>Work that is divided into numbered shards, each of which runs on one node at a time. Add the class with <c>AddShards</c>.</summary>
public interface IMeshShard
{
    /// <summary>Does the work of one shard, usually until the token is canceled.</summary>
    /// <remarks>After an exception or a lost lease, the shard starts again. If the method returns without either, the shard runs again only when it moves.</remarks>
    /// <param name="shard">The number of the shard, from 0.</param>
    /// <param name="lease">The lease of the shard, which is released when the method ends.</param>
    /// <param name="cancellationToken">Canceled when the shard moves, its lease is lost, or the host begins to stop.</param>
    Task RunAsync(int shard, Lease lease, CancellationToken cancellationToken);
}
