namespace Chirps.Consensus.State;

/// <summary>A part of the state whose change a request can wait for: the lease and the value with a name, or one attempt to acquire that lease.</summary>
internal readonly record struct StatePart(string Name, Guid Session = default, long Attempt = 0);
