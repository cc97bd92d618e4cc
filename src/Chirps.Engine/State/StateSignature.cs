using System.ComponentModel;

namespace Chirps.Engine.State;

/// <summary>A signature and the certificate that proves its origin.</summary>
/// <param name="Certificate">The certificate.</param>
/// <param name="Value">The signature.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct StateSignature(ReadOnlyMemory<byte> Certificate, ReadOnlyMemory<byte> Value);
