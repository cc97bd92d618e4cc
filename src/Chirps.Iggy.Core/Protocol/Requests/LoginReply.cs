namespace Chirps.Iggy.Protocol.Requests;

/// <summary>The response to a login.</summary>
/// <param name="UserId">The id of the logged-in user; the root user has 0.</param>
/// <param name="Session">The session id. VSR only, otherwise 0.</param>
/// <param name="ProtocolVersion">The protocol version of the server. VSR only, otherwise 0.</param>
/// <param name="ServerVersion">The version of the server. VSR only, otherwise empty.</param>
internal readonly record struct LoginReply(uint UserId, ulong Session, uint ProtocolVersion, string ServerVersion);
