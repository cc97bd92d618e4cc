using System.ComponentModel;

namespace Chirps.Engine.Membership;

/// <summary>A datagram to send.</summary>
/// <param name="Target">The member it is for; the default value when only an address is known (a seed).</param>
/// <param name="Address">The destination address.</param>
/// <param name="Bytes">The datagram, in a pooled buffer that is valid only until the next call on the engine.</param>
/// <param name="Urgent">Whether the datagram is time-critical (ping, ping request, ack, nack). Such datagrams are returned first.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct OutgoingDatagram(MemberId Target, MemberAddress Address, ReadOnlyMemory<byte> Bytes, bool Urgent);
