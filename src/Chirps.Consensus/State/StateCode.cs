namespace Chirps.Consensus.State;

/// <summary>The result code of a command.</summary>
internal enum StateCode
{
    /// <summary>The command succeeded. For a value, the number is its version.</summary>
    Done = 1,

    /// <summary>The attempt holds the lease. The number is its fence.</summary>
    Granted,

    /// <summary>The attempt waits in line.</summary>
    Waiting,

    /// <summary>The session or the attempt has ended.</summary>
    Ended,

    /// <summary>The value has another version, which is the number. This copy of the write had no effect, but an earlier one may have.</summary>
    OtherVersion,

    /// <summary>The bytes are not a valid command.</summary>
    Malformed,

    /// <summary>The value has another version, which is the number, and no copy of the write had an effect.</summary>
    NeverWritten,

    /// <summary>The command would exceed a limit, and has not entered the log.</summary>
    LimitReached,
}
