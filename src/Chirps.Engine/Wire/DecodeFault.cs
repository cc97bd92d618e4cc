using System.ComponentModel;

namespace Chirps.Engine.Wire;

/// <summary>Why a datagram could not be decoded. A closed set: the names become metric tags.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DecodeFault
{
    /// <summary>No fault.</summary>
    None,

    /// <summary>Shorter than the header, or the payload ends inside a field.</summary>
    Truncated,

    /// <summary>Longer than the largest datagram of the format.</summary>
    TooLong,

    /// <summary>A format version this build does not support.</summary>
    UnknownVersion,

    /// <summary>A message kind this build does not know.</summary>
    UnknownKind,

    /// <summary>The payload length in the header differs from the actual length.</summary>
    LengthMismatch,

    /// <summary>The checksum does not match.</summary>
    BadChecksum,

    /// <summary>A reserved bit is set, or a flag that the kind does not have.</summary>
    BadFlags,

    /// <summary>A name breaks the rules of member names.</summary>
    BadName,

    /// <summary>The header's sender id is not the hash of the sender's name.</summary>
    SenderIdMismatch,

    /// <summary>A fact has an unknown status.</summary>
    BadStatus,

    /// <summary>A fact of status Alive or Left names an accuser.</summary>
    UnexpectedAccuser,

    /// <summary>A state message is invalid: an unknown status, versions out of order, a key that is empty or not UTF-8, or a deleted key with a value.</summary>
    BadState,
}
