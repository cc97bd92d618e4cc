namespace Chirps.SignalR.Remote;

/// <summary>A call that waits until the instance of its connection replies, or no member is left that may have the connection. Thread-safe.</summary>
internal sealed class RemoteCall(string connectionId, IEnumerable<MemberInfo> asked) : TaskCompletionSource<Frame?>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, ulong> _generations = asked.ToDictionary(static member => member.Id, static member => member.Generation);
    private NodeId? _unreachable;

    /// <summary>Stops waiting for a member.</summary>
    /// <param name="node">The member.</param>
    /// <param name="mayHaveConnection">Whether it is only unreachable.</param>
    public void Exclude(NodeId node, bool mayHaveConnection)
    {
        lock (_gate)
        {
            if (_generations.Remove(node) && mayHaveConnection)
            {
                _unreachable = node;
            }

            EndIfNoneIsLeft();
        }
    }

    /// <summary>Stops waiting for a member if it is dead, has left or has restarted.</summary>
    public void Observe(MemberInfo member)
    {
        lock (_gate)
        {
            if (_generations.TryGetValue(member.Id, out var generation))
            {
                var hasEnded = member.Generation != generation || member.State == MemberState.Left;
                if (hasEnded || member.State == MemberState.Dead)
                {
                    Exclude(member.Id, mayHaveConnection: !hasEnded);
                }
            }

            EndIfNoneIsLeft();
        }
    }

    private void EndIfNoneIsLeft()
    {
        if (_generations.Count > 0)
        {
            return;
        }

        if (_unreachable is { } node)
        {
            TrySetException(new IOException($"Connection '{connectionId}' may be on {node}, which cannot be reached."));
        }
        else
        {
            TrySetResult(null);
        }
    }
}
