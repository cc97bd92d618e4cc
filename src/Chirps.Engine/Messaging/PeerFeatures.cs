using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>The features that a node announces in its hello, beyond the first version of the format. Unknown bits are ignored.</summary>
[Flags]
[EditorBrowsable(EditorBrowsableState.Never)]
public enum PeerFeatures : byte
{
    /// <summary>No features. The same as a hello that ends before the field.</summary>
    None = 0,

    /// <summary>Messages may carry a <see cref="TraceContext"/>.</summary>
    TraceContext = 1,

    /// <summary>Messages may be marked as sent to every node.</summary>
    BroadcastMark = 2,

    /// <summary>An acknowledgment may contain <see cref="RefusalReason.Undecided"/>.</summary>
    Undecided = 4,

    /// <summary>Messages may carry a <see cref="HeaderBlock"/>.</summary>
    Headers = 8,

    /// <summary>The node announces its subscriptions, and emits messages only to peers that want them.</summary>
    Interest = 16,

    /// <summary>The node accepts 4 MiB in a message of Chirps' own protocols, even if it announces a lower limit.</summary>
    ProtocolLimit = 32,
}
