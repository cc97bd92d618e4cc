using System.ComponentModel;
using Chirps.Engine.Membership;

namespace Chirps.Engine.State;

/// <summary>Signs this node's key-values and verifies the signatures of other nodes. Called by the owner of the engine; must not throw.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IStateSigner
{
    /// <summary>The certificate that proves the origin of this node's signatures. The same memory until it is replaced; empty when this node cannot sign.</summary>
    ReadOnlyMemory<byte> Certificate { get; }

    /// <summary>Signs a statement of this node.</summary>
    /// <param name="statement">The bytes to sign.</param>
    /// <returns>The signature and its certificate; both empty when this node cannot sign.</returns>
    StateSignature Sign(ReadOnlySpan<byte> statement);

    /// <summary>Verifies the signature of another node, which may be gone.</summary>
    /// <param name="owner">The node that is said to have signed.</param>
    /// <param name="certificate">The certificate that is said to belong to it.</param>
    /// <param name="statement">The bytes that are said to be signed.</param>
    /// <param name="signature">The signature.</param>
    /// <returns>The result.</returns>
    StateVerdict Judge(MemberId owner, ReadOnlySpan<byte> certificate, ReadOnlySpan<byte> statement, ReadOnlySpan<byte> signature);
}
