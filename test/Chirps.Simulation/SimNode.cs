using System.Net;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Engine.Time;

namespace Chirps.Simulation;

/// <summary>A simulated node: the production engine, and the state of its process in the world.</summary>
public sealed class SimNode
{
    /// <summary>The number of datagrams that can wait for a paused process; further ones are lost, as in a socket buffer.</summary>
    public const int InboxMax = 2_048;

    private readonly List<MembershipChange> _changes = [];
    private readonly List<StateChange> _stateChanges = [];

    internal SimNode(int index)
    {
        Index = index;
        Id = MemberId.Parse($"node-{index}");
        Address = AddressOf(index);
    }

    /// <summary>Its index in the world.</summary>
    public int Index { get; }

    /// <summary>Its name.</summary>
    public MemberId Id { get; internal set; }

    /// <summary>Its address.</summary>
    public MemberAddress Address { get; internal set; }

    /// <summary>The engine of the current process, or of the last one while the node is not running.</summary>
    public SwimEngine Engine { get; internal set; } = null!;

    /// <summary>Whether the process is running.</summary>
    public bool IsRunning { get; internal set; }

    /// <summary>Whether the process is suspended: it neither receives nor advances.</summary>
    public bool IsPaused { get; internal set; }

    /// <summary>All membership changes that the node has reported, over all its processes.</summary>
    public IReadOnlyList<MembershipChange> Changes => _changes;

    /// <summary>All changes of the shared state that the current process has reported.</summary>
    public IReadOnlyList<StateChange> StateChanges => _stateChanges;

    /// <summary>The number of datagrams that have arrived and wait to be processed.</summary>
    public int Waiting => Inbox.Count;

    /// <summary>The indexes of the nodes whose datagrams are waiting.</summary>
    public IEnumerable<int> WaitingSenders => Inbox.Select(static datagram => datagram.From).Distinct();

    internal int Process { get; set; }

    internal long WakeOrder { get; set; }

    internal MeshInstant? WakeAt { get; set; }

    internal MeshInstant? StopAt { get; set; }

    /// <summary>Whether it is waiting for a processor.</summary>
    internal bool IsQueued { get; set; }

    /// <summary>The number of datagrams it had sent by its last turn.</summary>
    internal long SentBefore { get; set; }

    internal Queue<(int From, byte[] Bytes, int Length)> Inbox { get; } = new();

    internal NodeHistory History { get; } = new();

    /// <summary>Returns the address of a node.</summary>
    /// <param name="index">Its index.</param>
    /// <returns>An address in 10.0.0.0/16.</returns>
    public static MemberAddress AddressOf(int index) =>
        MemberAddress.FromIPEndPoint(new IPEndPoint(new IPAddress([10, 0, (byte)(index >> 8), (byte)index]), 7946));

    /// <summary>Returns the status that this node holds for another one.</summary>
    /// <param name="other">The other node.</param>
    /// <returns>The status, or <see langword="null"/> when it is unknown.</returns>
    public MemberStatus? StatusOf(SimNode other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return Engine.TryGetMember(other.Id, out var member) ? member.Status : null;
    }

    internal void Record(MembershipChange change) => _changes.Add(change);

    internal void Record(StateChange change) => _stateChanges.Add(change);

    internal void Forget() => _stateChanges.Clear();
}
