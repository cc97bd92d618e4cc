using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>The body of a frame. Implementations are structs to avoid allocations.</summary>
internal interface IRequestBody
{
    /// <summary>Appends the payload in the dialect of the connection.</summary>
    void Write(WireBuffer buffer, IIggyDialect dialect);
}
