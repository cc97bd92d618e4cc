using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>All that a decision of <see cref="HostCore"/> depends on.</summary>
/// <param name="Now">The current instant.</param>
/// <param name="Time">The time of day, which orders take-overs.</param>
/// <param name="Self">What this node publishes about itself.</param>
/// <param name="Others">What the live members publish.</param>
internal sealed record HostSituation(MeshInstant Now, DateTimeOffset Time, HostCandidate Self, MeshHosting Others)
{
    /// <summary>Reads the directory of the store. Called only while no server runs.</summary>
    public required Func<HostDisk> ReadDisk { get; init; }

    /// <summary>The result of <see cref="ReadDisk"/>, which is called at most once for a decision.</summary>
    public HostDisk Disk => field ??= ReadDisk();

    /// <summary>Returns what is known about a member, also one that is away; <see langword="null"/> if it was forgotten.</summary>
    public required Func<MemberId, KnownHost?> Find { get; init; }

    /// <summary>Whether the seeds choose this node to create the store. Called only while that matters, because it may look up a name.</summary>
    public required Func<bool> IsFirstSeed { get; init; }

    /// <summary>What the host whose server this node uses has asked of it; <see langword="null"/> for nothing.</summary>
    public MoveRequest? Request { get; init; }

    /// <inheritdoc cref="INodeContext.IsSuperseded"/>
    public bool IsSuperseded { get; init; }

    /// <inheritdoc cref="MeshHosting.IsJoining"/>
    public bool IsJoining { get; init; }

    /// <summary>Whether there is a <see cref="INodeContext.Signer"/>.</summary>
    public bool HasSigner { get; init; }

    /// <inheritdoc cref="INodeContext.AwaitsSigner"/>
    public bool AwaitsSigner { get; init; }

    /// <summary>Returns the status of a host that members may wait for. One that has left with a temporary disk does not return, so it counts as forgotten. A dead one may only be cut off.</summary>
    public MemberStatus? AwaitedStatusOf(MemberId host) => Find(host) is { Status: MemberStatus.Left, Disk: DiskKind.Temporary } ? null : Find(host)?.Status;

    /// <summary>The same for the decision to start a store. A former host that uses a configured server counts as away, so that no other node starts an empty one.</summary>
    public MemberStatus? HostStatusOf(MemberId host) => Find(host) is { HasUnusedStore: true } ? MemberStatus.Left : AwaitedStatusOf(host);
}

/// <summary>The directory of the store.</summary>
/// <param name="HasStore">Whether it has one.</param>
/// <param name="Record">The record beside it.</param>
/// <param name="IsMoveUnconfirmed">Whether the record names a move of that store, which its target has not confirmed. This may then be the only copy.</param>
internal sealed record HostDisk(bool HasStore, HostingRecord Record, bool IsMoveUnconfirmed);

/// <summary>A member that is or was a host.</summary>
/// <param name="Status">Its status.</param>
/// <param name="Disk">The disk of its store; <see langword="null"/> if it has published none.</param>
/// <param name="HasUnusedStore">Whether it has an <see cref="UnusedStore"/>.</param>
internal readonly record struct KnownHost(MemberStatus Status, DiskKind? Disk, bool HasUnusedStore = false);

/// <summary>A host's request to take its store.</summary>
/// <param name="Host">The host.</param>
/// <param name="Id">Differs for each request.</param>
/// <param name="IsAutomatic">Whether the host has made it by itself, and not for an operator.</param>
internal sealed record MoveRequest(MemberId Host, string Id, bool IsAutomatic);
