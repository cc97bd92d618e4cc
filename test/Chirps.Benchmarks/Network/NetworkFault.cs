namespace Chirps.Benchmarks.Network;

/// <summary>The faults between two nodes that exchange messages.</summary>
public enum NetworkFault
{
    /// <summary>The router takes packets of 1,400 bytes where it took 1,500, in both directions.</summary>
    NarrowPath,

    /// <summary>The link of one host takes 1,400 bytes where it took 1,500.</summary>
    NarrowCard,

    /// <summary>The host of the first node gets another address.</summary>
    FirstAddress,

    /// <summary>The host of the second node gets another address.</summary>
    SecondAddress,

    /// <summary>Nothing from the second node reaches the first for twelve seconds.</summary>
    OneWayToFirst,

    /// <summary>Nothing from the first node reaches the second for twelve seconds.</summary>
    OneWayToSecond,

    /// <summary>Membership uses plain datagrams, and all of them are lost; connections work.</summary>
    LostDatagrams,

    /// <summary>The path between the first two nodes drops UDP.</summary>
    NoUdp,

    /// <summary>The path between the first two nodes carries UDP again, after eight seconds.</summary>
    UdpAgain,

    /// <summary>No host can send UDP to any other one.</summary>
    NoUdpAnywhere,

    /// <summary>The first node is killed, and starts again with a new certificate.</summary>
    Renewed,

    /// <summary>The first node is killed, and starts again.</summary>
    Killed,

    /// <summary>The first node is frozen for ten seconds.</summary>
    Frozen,
}
