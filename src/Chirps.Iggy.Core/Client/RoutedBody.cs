using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>A request about one partition that names the expected incarnation.</summary>
/// <typeparam name="TBody">The request's body.</typeparam>
/// <param name="body">The body.</param>
/// <param name="context">The context with the incarnation.</param>
internal readonly struct RoutedBody<TBody>(TBody body, PartitionContext context) : IRequestBody
    where TBody : struct, IRequestBody
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IIggyDialect dialect)
    {
        dialect.Frames.WriteContext(buffer, context);
        body.Write(buffer, dialect);
    }
}
