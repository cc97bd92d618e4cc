using System.Buffers;
using System.ComponentModel;

namespace Chirps.Engine.Interest;

/// <summary>Announces the interest of this node on one connection: a snapshot, then changes. Not thread-safe.</summary>
/// <remarks>One update is in flight at a time. So changes are combined while the peer is slow, and a frozen peer costs no more memory than one snapshot.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InterestFeed
{
    private ulong _sent;

    /// <summary>The version that the peer has acknowledged; 0 for none.</summary>
    public ulong Acknowledged { get; private set; }

    /// <summary>Writes the frames of the next update, if one is due.</summary>
    /// <param name="log">The interest of this node.</param>
    /// <param name="generation">The generation of this node's process.</param>
    /// <param name="output">Receives the frames.</param>
    /// <returns>What was written.</returns>
    public InterestUpdate Write(InterestLog log, ulong generation, IBufferWriter<byte> output)
    {
        if (Acknowledged != _sent || _sent == log.Version)
        {
            return InterestUpdate.None;
        }

        var isSnapshot = !log.TryGetChanges(_sent, out var changes);
        if (isSnapshot)
        {
            changes = log.Keys.Select(static key => new InterestChange(key, IsRemoved: false)).ToArray();
        }

        _sent = log.Version;
        InterestCodec.Write(output, new InterestPosition(generation, _sent), isSnapshot, changes);
        return isSnapshot ? InterestUpdate.Snapshot : InterestUpdate.Changes;
    }

    /// <summary>Processes an acknowledgment.</summary>
    /// <returns><see langword="false"/>, with nothing changed, if it is not for the update in flight.</returns>
    public bool TryAcknowledge(ulong version)
    {
        if (version != _sent || version == Acknowledged)
        {
            return false;
        }

        Acknowledged = version;
        return true;
    }
}

/// <summary>What an <see cref="InterestFeed"/> has written.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum InterestUpdate
{
    /// <summary>Nothing: the peer is up to date, or has not acknowledged the last update yet.</summary>
    None,

    /// <summary>The changes since the last update.</summary>
    Changes,

    /// <summary>All keys.</summary>
    Snapshot,
}
