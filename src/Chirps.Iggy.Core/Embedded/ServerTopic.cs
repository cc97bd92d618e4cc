using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded;

/// <summary>The runtime state of a topic: its partitions, and the members of its groups.</summary>
internal sealed class ServerTopic
{
    private readonly Lock _gate = new();
    private readonly Dictionary<uint, GroupMembers> _groups = []; // by GroupState.Key

    /// <summary>By the number of a partition, because its object can be replaced during a wait. Several partitions of a large topic share one.</summary>
    private readonly ChangeSignal[] _arrivalsAt = [.. Enumerable.Range(0, 8).Select(static _ => new ChangeSignal())];
    private uint _roundRobin;

    /// <summary>Raised when messages are stored and when the partitions change.</summary>
    public ChangeSignal Arrivals { get; } = new();

    /// <summary>The partitions, indexed by their number. The array is replaced, never modified.</summary>
    public ServerPartition[] Partitions { get; private set; } = [];

    public ulong SizeBytes => Partitions.Aggregate(0UL, (sum, partition) => sum + (ulong)partition.Extent.SizeBytes);

    public ulong Messages => Partitions.Aggregate(0UL, (sum, partition) => sum + partition.Messages);

    /// <summary>The topic in the catalog.</summary>
    public TopicState State { get; private set; } = null!;

    /// <summary>Applies a new catalog state. If the partitions changed, all groups distribute them again.</summary>
    public void Use(TopicState state, ServerPartition[] partitions)
    {
        lock (_gate)
        {
            State = state;
            if (partitions.AsSpan().SequenceEqual(Partitions))
            {
                return;
            }

            Partitions = partitions;
            foreach (var group in _groups.Values)
            {
                group.Assign(partitions.Length);
            }
        }

        WakeAll();
    }

    /// <summary>Returns the same as <see cref="Arrivals"/> for one partition.</summary>
    public ChangeSignal ArrivalsAt(uint partition) => _arrivalsAt[partition % _arrivalsAt.Length];

    /// <summary>Makes the polls that wait for a partition check again.</summary>
    public void Wake(uint partition)
    {
        ArrivalsAt(partition).Raise();
        Arrivals.Raise();
    }

    public void WakeAll()
    {
        Array.ForEach(_arrivalsAt, static signal => signal.Raise());
        Arrivals.Raise();
    }

    public ServerPartition? Find(uint partition)
    {
        var partitions = Partitions;
        return partition < partitions.Length ? partitions[partition] : null;
    }

    /// <summary>Returns the partition of a send; <see langword="null"/> if it does not exist or the topic has none.</summary>
    public ServerPartition? Route(in Partitioning partitioning)
    {
        var partitions = Partitions;
        if (partitions.Length == 0)
        {
            return null;
        }

        return partitioning.Kind switch
        {
            PartitioningKind.Partition => Find(partitioning.Partition),
            PartitioningKind.Key => partitions[Partitioning.PartitionOf(partitioning.Key.Span, (uint)partitions.Length)],
            _ => partitions[(Interlocked.Increment(ref _roundRobin) - 1) % (uint)partitions.Length],
        };
    }

    /// <summary>Runs a function on the members of a group while holding the lock.</summary>
    public T With<T>(GroupState group, Func<GroupMembers, T> use)
    {
        lock (_gate)
        {
            if (!_groups.TryGetValue(group.Key, out var members))
            {
                _groups[group.Key] = members = new GroupMembers();
            }

            return use(members);
        }
    }

    public void Forget(GroupState group)
    {
        lock (_gate)
        {
            _groups.Remove(group.Key);
        }
    }

    /// <summary>Returns the keys of the groups that a client is a member of.</summary>
    public uint[] GroupsOf(uint client)
    {
        lock (_gate)
        {
            return _groups.Count == 0 ? [] : [.. _groups.Where(pair => pair.Value.Contains(client)).Select(pair => pair.Key).Order()];
        }
    }

    /// <summary>Marks a client as inactive, so that other members get its partitions, or as active again.</summary>
    public void SetInactive(uint client, bool isInactive)
    {
        lock (_gate)
        {
            foreach (var group in _groups.Values)
            {
                group.SetInactive(client, isInactive, Partitions.Length);
            }
        }
    }

    /// <summary>Removes a client from all groups.</summary>
    public void Leave(uint client)
    {
        lock (_gate)
        {
            foreach (var group in _groups.Values)
            {
                group.Leave(client, Partitions.Length);
            }
        }
    }
}
