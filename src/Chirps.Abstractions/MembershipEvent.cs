namespace Chirps;

/// <summary>
/// A change of the membership as seen by this node, published on the stream <c>ChirpsStreams.Membership</c>.
/// </summary>
/// <param name="Version">Counts this node's events from 1 without gaps. After a gap, a subscriber has missed events and must read <c>IMeshGrain.Members</c> again.</param>
/// <param name="Member">The member after the change.</param>
/// <param name="At">When this node saw the change, by its own clock.</param>
[GenerateSerializer, Immutable, Alias("Chirps.MembershipEvent")]
public abstract record MembershipEvent(
    [property: Id(0)] ulong Version,
    [property: Id(1)] MemberInfo Member,
    [property: Id(2)] DateTimeOffset At)
{
    /// <summary>
    /// The node that saw the change. In an Orleans cluster of several silos, one silo publishes the events. When another one takes over, the version jumps and the last changes may be repeated.
    /// </summary>
    [Id(3)]
    public NodeId Observer { get; init; }
}

/// <summary>A node has become a member: for the first time, or again with a higher generation.</summary>
/// <inheritdoc cref="MembershipEvent" />
[GenerateSerializer, Immutable, Alias("Chirps.MemberJoined")]
public sealed record MemberJoined(ulong Version, MemberInfo Member, DateTimeOffset At) : MembershipEvent(Version, Member, At);

/// <summary>A member has announced that it leaves.</summary>
/// <inheritdoc cref="MembershipEvent" />
[GenerateSerializer, Immutable, Alias("Chirps.MemberLeft")]
public sealed record MemberLeft(ulong Version, MemberInfo Member, DateTimeOffset At) : MembershipEvent(Version, Member, At);

/// <summary>The state of a member has changed.</summary>
/// <param name="Version"><inheritdoc cref="MembershipEvent" path="/param[@name='Version']"/></param>
/// <param name="Member"><inheritdoc cref="MembershipEvent" path="/param[@name='Member']"/></param>
/// <param name="At"><inheritdoc cref="MembershipEvent" path="/param[@name='At']"/></param>
/// <param name="OldState">The state before the change.</param>
/// <param name="NewState">The current state, the same as in <paramref name="Member"/>.</param>
/// <param name="Accuser">The node that accused the member or declared it dead, if the new state is due to such a report.</param>
[GenerateSerializer, Immutable, Alias("Chirps.MemberStatusChanged")]
public sealed record MemberStatusChanged(
    ulong Version,
    MemberInfo Member,
    DateTimeOffset At,
    [property: Id(0)] MemberState OldState,
    [property: Id(1)] MemberState NewState,
    [property: Id(2)] NodeId? Accuser) : MembershipEvent(Version, Member, At);

/// <summary>Other information about a member has changed, for example its address.</summary>
/// <inheritdoc cref="MembershipEvent" />
[GenerateSerializer, Immutable, Alias("Chirps.MemberUpdated")]
public sealed record MemberUpdated(ulong Version, MemberInfo Member, DateTimeOffset At) : MembershipEvent(Version, Member, At);
