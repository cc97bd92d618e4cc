namespace Chirps.Engine.Membership;

/// <summary>The other end of a datagram.</summary>
/// <param name="Record">Its record, if it is in the member table.</param>
/// <param name="Id">Its name; the default value when only the address is known.</param>
/// <param name="Address">Its address.</param>
internal readonly record struct Peer(MemberRecord? Record, MemberId Id, MemberAddress Address)
{
    /// <summary>The hash of the name it sends under; zero for a peer that is only a destination.</summary>
    public ulong SenderHash { get; init; }

    /// <summary>Whether it is an earlier process than the one in the member table.</summary>
    public bool IsFormer { get; init; }

    /// <summary>Whether its accusations count: not those of unknown members, nor of a process that is itself considered dead.</summary>
    public bool MayAccuse => Record is { IsPresent: true } && !IsFormer;

    /// <summary>Returns a member at its own address.</summary>
    public static Peer Of(MemberRecord record) => new(record, record.Id, record.Address);

    /// <summary>Returns a peer of which only the address is known.</summary>
    public static Peer At(MemberAddress address) => new(null, default, address);
}
