using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded;

/// <summary>
/// Identifies a stored offset by partition and consumer. A group is identified by its key, a single consumer by number or name;
/// the two never conflict.
/// </summary>
/// <param name="TopicKey">The topic's key.</param>
/// <param name="Partition">The partition's key.</param>
/// <param name="Consumer">The consumer, or the group with its key as the number.</param>
internal readonly record struct OffsetKey(ulong TopicKey, uint Partition, IggyConsumer Consumer);
