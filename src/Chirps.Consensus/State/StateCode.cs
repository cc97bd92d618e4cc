namespace Chirps.Consensus.State;

/// <summary>The result code of a command.</summary>
internal enum StateCode
{
    /// <summary>The command succeeded. For a value, the number is its version.</summary>
    Done = 1,

    /// <summary>The attempt holds the lease. The number is its fence.</summary>
    Granted,

    /// <summary>The attempt waits in line. The number is how many are before it.</summary>
    Waiting,

    /// <summary>The session or the attempt has ended.</summary>
    Ended,

    /// <summary>The value has another version, which is the number. Nothing was written.</summary>
    OtherVersion,

    /// <summary>The bytes are not a valid command.</summary>
    Malformed,
}
