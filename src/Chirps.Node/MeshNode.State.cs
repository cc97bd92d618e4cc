using Chirps.Engine.Membership;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <content>The key-values of this node and of the whole cluster.</content>
public sealed partial class MeshNode
{
    /// <summary>The reserved key under which each node publishes its QUIC address as <c>ip:port</c> when membership uses UDP.</summary>
    public const string QuicAddressKey = "chirps/quic";

    /// <summary>The reserved key under which the node that hosts the server of Durable messages publishes its address as <c>ip:port</c>.</summary>
    public const string IggyAddressKey = ReservedKeys.Iggy;

    /// <summary>The reserved key under which the node that hosts that server publishes when its store was created, in microseconds since 1970.</summary>
    public const string IggyStoreKey = ReservedKeys.IggyStore;

    /// <inheritdoc />
    public IReadOnlyList<NodeStateView> ClusterState => _state.Current;

    /// <inheritdoc />
    public Task<StateWriteResult> SetStateAsync(string key, ReadOnlyMemory<byte> value, TimeSpan? lifetime = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        RefuseReserved(key);
        var copy = value.ToArray(); // a canceled call returns before the loop has read the value
        return _loop.RunAsync(
            (engine, now) => lifetime is { } time ? engine.SetWithTtl(now, key, copy, time) : engine.Set(now, key, copy),
            cancellationToken);
    }

    /// <inheritdoc />
    public Task<StateWriteResult> DeleteStateAsync(string key, bool afterGrace = false, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        RefuseReserved(key);
        return _loop.RunAsync((engine, now) => afterGrace ? engine.DeleteAfterTtl(now, key) : engine.Delete(now, key), cancellationToken);
    }

    /// <inheritdoc cref="INodeContext.SetReservedAsync" />
    internal Task<StateWriteResult> SetReservedAsync(string key, byte[] value, CancellationToken cancellationToken)
        => _loop.RunAsync((engine, now) => engine.Set(now, key, value), cancellationToken);

    /// <inheritdoc />
    public Task<bool> RestoreStateAsync(NodeStateView view, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(view);
        return _loop.RunAsync((engine, now) => engine.TryRestoreState(now, view), cancellationToken);
    }

    /// <inheritdoc />
    public Task<IReadOnlyList<MemberId>> ReadyMembersAsync(CancellationToken cancellationToken = default)
        => _loop.RunAsync<IReadOnlyList<MemberId>>((engine, _) => [.. engine.Members.Select(member => member.Id).Where(engine.IsReady)], cancellationToken);

    /// <inheritdoc />
    public StateFeed WatchState(string? prefix = null) => _state.Watch(prefix);

    private static void RefuseReserved(string key)
    {
        if (ReservedKeys.Contains(key))
        {
            throw new ArgumentException($"The key {key} is reserved for the node itself.", nameof(key));
        }
    }
}
