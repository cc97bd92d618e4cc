namespace Chirps.Consensus.Wire;

/// <summary>The first byte of a <see cref="VoterRequest"/>. The numbers are part of the protocol.</summary>
internal enum RequestKind : byte
{
    Renew = 1,
    Change = 2,
    Acquire = 3,
    Read = 4,
    List = 5,
    Watch = 6,
    IsBlank = 7,
    Join = 8,
    Forward = 9,
    ListValues = 10,
    Claim = 32,
    Leave = 33,
    LogEnd = 34,
}
