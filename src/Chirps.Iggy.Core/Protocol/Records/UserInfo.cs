using System.ComponentModel;

namespace Chirps.Iggy.Protocol.Records;

/// <summary>A user of a server.</summary>
/// <param name="Id">Its id; the root user has 0.</param>
/// <param name="CreatedMicroseconds">When it was created, in microseconds since the Unix epoch.</param>
/// <param name="Status">1 active, 2 inactive.</param>
/// <param name="Name">The user name.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UserInfo(uint Id, ulong CreatedMicroseconds, byte Status, string Name);
