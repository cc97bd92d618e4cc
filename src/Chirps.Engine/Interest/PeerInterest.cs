using System.ComponentModel;

namespace Chirps.Engine.Interest;

/// <summary>What this node knows of the subscriptions of one peer. Where that is nothing, the peer counts as wanting every topic. Not thread-safe.</summary>
/// <remarks>
/// Knowledge ends with the connection that brought it, because changes can no longer arrive. Two connections overlap while one replaces the other, and the new one may
/// bring an older state than this node has acknowledged on the old one. So only the latest state that was ever received is used.
/// </remarks>
/// <param name="limits">Limits the memory for each connection.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PeerInterest(InterestLimits limits)
{
    private readonly Dictionary<long, InterestTable> _byConnection = [];
    private InterestPosition _latest;
    private InterestTable? _current;

    /// <summary>Whether the subscriptions of a process of the peer are known.</summary>
    /// <param name="generation">The peer's generation in this node's membership.</param>
    public bool IsKnown(ulong generation) => _current is { IsOverLimit: false } && _latest.Generation >= generation;

    /// <summary>Whether a message must be sent to the peer.</summary>
    /// <param name="generation">The peer's generation in this node's membership.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="key">The key of the topic.</param>
    public bool Wants(ulong generation, string topic, InterestKey key) => !IsKnown(generation) || _current!.Wants(topic, key);

    /// <summary>Applies the body of an interest frame.</summary>
    /// <param name="connection">Identifies the connection.</param>
    /// <param name="body">The body.</param>
    /// <param name="version">The version to acknowledge; 0 if the update continues.</param>
    /// <returns><see langword="false"/> if the frame is invalid. What the connection has brought is then forgotten.</returns>
    public bool TryReceive(long connection, ReadOnlySpan<byte> body, out ulong version)
    {
        var isValid = TryApply(connection, body, out var position);
        if (!isValid)
        {
            _byConnection.Remove(connection);
        }

        version = isValid ? position.Version : 0;
        ChooseCurrent();
        return isValid;
    }

    /// <summary>Forgets what a connection has brought.</summary>
    public void Disconnected(long connection)
    {
        _byConnection.Remove(connection);
        ChooseCurrent();
    }

    private bool TryApply(long connection, ReadOnlySpan<byte> body, out InterestPosition position)
    {
        if (!InterestCodec.TryReadFields(ref body, out position, out var isReset))
        {
            return false;
        }

        if (isReset)
        {
            _byConnection[connection] = new InterestTable(limits);
        }

        if (!_byConnection.TryGetValue(connection, out var table))
        {
            return false;
        }

        while (InterestCodec.TryReadChange(ref body, out var change))
        {
            table.Apply(change);
        }

        if (position.Version != 0)
        {
            table.Position = position;
            if (position.IsAfter(_latest))
            {
                _latest = position;
            }
        }

        return body.IsEmpty;
    }

    private void ChooseCurrent() => _current = _byConnection.Values.FirstOrDefault(table => table.Position.Version != 0 && table.Position == _latest);
}
