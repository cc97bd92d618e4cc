using System.ComponentModel;
using Chirps.Engine.Membership;

namespace Chirps.Engine.State;

/// <summary>A key of another node that is not stored here, because it exceeds a limit of this node.</summary>
/// <param name="Owner">The node that wrote it.</param>
/// <param name="Key">The key.</param>
/// <param name="Bytes">The length of its value.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StateRefusal(MemberId Owner, string Key, int Bytes);
