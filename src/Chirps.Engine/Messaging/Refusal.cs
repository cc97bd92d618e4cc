using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>Why a node did not deliver a message.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum RefusalReason : byte
{
    /// <summary>The node has no subscriber for the topic.</summary>
    NoSubscriber = 1,

    /// <summary>The queue of every subscriber of the topic was full.</summary>
    SubscriberFull = 2,

    /// <summary>It is not known whether the topic has a subscriber. Only for peers with <see cref="PeerFeatures.Undecided"/>.</summary>
    Undecided = 3,
}

/// <summary>A message that an acknowledgment settles as not delivered.</summary>
/// <param name="Sequence">Its sequence number on the lane.</param>
/// <param name="Reason">The reason.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Refusal(ulong Sequence, RefusalReason Reason);
