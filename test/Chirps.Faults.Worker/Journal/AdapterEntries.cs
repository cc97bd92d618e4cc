namespace Chirps.Faults;

// The entries of the workloads for SignalR, FusionCache and DistributedLock. The checkers compile this file too.

/// <summary>The SignalR client of this process has received a message. <paramref name="Sender"/> is a process, which numbers its messages without gaps.</summary>
public sealed record HubReceived(string Sender, long Number) : Entry;

/// <summary>The cache of this process has an entry that the node <paramref name="Owner"/> will remove once, in the time slot <paramref name="Slot"/>.</summary>
public sealed record CacheLoaded(string Owner, long Slot) : Entry;

/// <summary>This node has removed its entry.</summary>
public sealed record CacheRemoved(long Slot, double Began) : Entry;

/// <summary>The cache of this process no longer has an entry that it had loaded.</summary>
public sealed record CacheEvicted(string Owner, long Slot) : Entry;

/// <summary>The process held the lock from <paramref name="Began"/> until the time of the entry.</summary>
public sealed record Locked(double Began) : Entry;
