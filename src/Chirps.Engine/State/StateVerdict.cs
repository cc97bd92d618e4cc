using System.ComponentModel;

namespace Chirps.Engine.State;

/// <summary>The result of verifying the signature of another node's key-values.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum StateVerdict
{
    /// <summary>The node has signed them.</summary>
    Proven,

    /// <summary>Cannot be verified here: the certificate is from an unknown authority, or has expired.</summary>
    Unknown,

    /// <summary>The node has not signed them.</summary>
    Wrong,
}
