using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>Reads the payload of a response.</summary>
/// <returns><see langword="false"/> if the payload is malformed.</returns>
internal delegate bool AnswerReader<T>(ref WireReader reader, IBodyCodec bodies, out T answer);
