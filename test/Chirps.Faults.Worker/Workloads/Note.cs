namespace Chirps.Faults.Workloads;

/// <summary>The content of every message.</summary>
/// <param name="Sender">The process.</param>
/// <param name="Number">The number of the operation in its flow.</param>
/// <param name="Key">Messages of one sender and flow with the same key must keep their order.</param>
public sealed record Note(string Sender, long Number, string Key);
