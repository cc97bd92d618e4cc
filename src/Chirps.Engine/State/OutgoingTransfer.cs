using System.ComponentModel;
using Chirps.Engine.Membership;

namespace Chirps.Engine.State;

/// <summary>A state or member table for one member that is too large for datagrams, to be sent over a stream.</summary>
/// <param name="Target">The member.</param>
/// <param name="Address">Its address.</param>
/// <param name="Bytes">The bytes to pass to the member's <c>SwimEngine.ReceiveTransfer</c>, whole. Owned by the caller. Sending them twice or not at all is harmless.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct OutgoingTransfer(MemberId Target, MemberAddress Address, ReadOnlyMemory<byte> Bytes);
