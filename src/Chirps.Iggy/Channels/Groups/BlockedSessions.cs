using System.Text;
using Chirps.Node;

namespace Chirps.Channels.Groups;

/// <summary>
/// Tells the members which session of the group log cannot be renewed, because the thread pool of its process is blocked. Its handlers cannot end either, so a takeover would run a key twice.
/// Needs no thread of the pool. Thread-safe.
/// </summary>
internal sealed class BlockedSessions(INodeContext node)
{
    private const string Key = ReservedKeys.Iggy + "/blocked";

    /// <summary>Publishes the blocked session of this process, or withdraws it for <see langword="null"/>. Does not block.</summary>
    public void Announce(string? session) => _ = WriteAsync(session);

    /// <summary>Returns whether a running member has published a session as blocked.</summary>
    public bool Contains(string session) => node.ClusterState.Any(state
        => state.Find(Key) is { } entry && Encoding.UTF8.GetString(entry.Value.Span) == session && node.Membership.IsLive(state));

    /// <summary>If the node has stopped or has no room for the key, the others take over as after a crash.</summary>
    private async Task WriteAsync(string? session)
    {
        Task write = session is null ? node.DeleteReservedAsync(Key, CancellationToken.None) : node.SetReservedAsync(Key, Encoding.UTF8.GetBytes(session), CancellationToken.None);
        await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
