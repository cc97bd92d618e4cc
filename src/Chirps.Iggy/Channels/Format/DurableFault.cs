using System.ComponentModel;

namespace Chirps.Iggy.Backend;

/// <summary>Why a stored message is not a valid Chirps message.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DurableFault
{
    /// <summary>The message is valid.</summary>
    None,

    /// <summary>A required header is missing, so another program wrote the message.</summary>
    Foreign,

    /// <summary>A header has an invalid value.</summary>
    Malformed,
}
