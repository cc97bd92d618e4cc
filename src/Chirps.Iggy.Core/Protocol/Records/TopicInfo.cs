namespace Chirps.Iggy.Protocol.Records;

/// <summary>A topic of a server.</summary>
/// <param name="Id">Its id, from 0; reused after a deletion.</param>
/// <param name="CreatedMicroseconds">When it was created, in microseconds since the Unix epoch.</param>
/// <param name="Partitions">Number of partitions.</param>
/// <param name="Settings">Its settings, with defaults resolved.</param>
/// <param name="SizeBytes">Size of its messages, in bytes.</param>
/// <param name="Messages">Number of messages.</param>
/// <param name="Name">Its name.</param>
public sealed record TopicInfo(uint Id, ulong CreatedMicroseconds, uint Partitions, TopicSettings Settings, ulong SizeBytes, ulong Messages, string Name);
