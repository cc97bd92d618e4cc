namespace Chirps.Iggy.Protocol.Records;

/// <summary>A stream of a server.</summary>
/// <param name="Id">Its id, from 0; reused after a deletion.</param>
/// <param name="CreatedMicroseconds">When it was created, in microseconds since the Unix epoch.</param>
/// <param name="Topics">Number of topics.</param>
/// <param name="SizeBytes">Size of its messages, in bytes.</param>
/// <param name="Messages">Number of messages.</param>
/// <param name="Name">Its name.</param>
public sealed record StreamInfo(uint Id, ulong CreatedMicroseconds, uint Topics, ulong SizeBytes, ulong Messages, string Name);
