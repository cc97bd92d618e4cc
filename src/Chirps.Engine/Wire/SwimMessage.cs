using Chirps.Engine.Membership;

namespace Chirps.Engine.Wire;

/// <summary>A membership datagram without its facts. Its names and facts are views of the datagram it was read from.</summary>
internal ref struct SwimMessage
{
    /// <summary>The kind.</summary>
    public MessageKind Kind { get; set; }

    /// <summary>The flags of the kind.</summary>
    public MessageFlags Flags { get; set; }

    /// <summary>The number of protocol periods that the sender has run.</summary>
    public uint Heartbeat { get; set; }

    /// <summary>The sender's incarnation. Its own announcement supersedes any rumor about a lower one.</summary>
    public Incarnation Incarnation { get; set; }

    /// <summary>The hash of the cluster's name.</summary>
    public ulong Cluster { get; set; }

    /// <summary>The generation of the sender's process.</summary>
    public Generation SenderGeneration { get; set; }

    /// <summary>The sender's name, UTF-8.</summary>
    public ReadOnlySpan<byte> SenderName { get; set; }

    /// <summary>The number that an answer repeats; chosen by the requester.</summary>
    public uint Sequence { get; set; }

    /// <summary>The generation of the process that is addressed (ping, ping request) or denied (wrong identity).</summary>
    public Generation TargetGeneration { get; set; }

    /// <summary>The name that is addressed or denied, UTF-8.</summary>
    public ReadOnlySpan<byte> TargetName { get; set; }

    /// <summary>The target's address as known to the requester (ping request).</summary>
    public MemberAddress TargetAddress { get; set; }

    /// <summary>The facts, checked when read. <see cref="SwimCodec.TryNextFact"/> takes them one by one.</summary>
    public ReadOnlySpan<byte> Facts { get; set; }

    /// <summary>The content of a state message or a summary, checked when read. These carry no facts.</summary>
    public ReadOnlySpan<byte> Body { get; set; }
}
