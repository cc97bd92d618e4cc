using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using Chirps.Engine.State;
using Chirps.Node;

namespace Chirps.Hosting.Http;

/// <summary><c>/api/state/events?prefix=</c>: changes of the key-values of all nodes as server-sent events.</summary>
internal static class StateStream
{
    public static void MapStateStream(this IEndpointRouteBuilder routes) => routes.MapGet("/api/state/events", (IMeshNode node, CancellationToken cancellationToken, string prefix = "")
        => TypedResults.ServerSentEvents(Changes(node, prefix, cancellationToken))).AsStream();

    private static async IAsyncEnumerable<SseItem<object>> Changes(IMeshNode node, string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var feed = node.WatchState(prefix.Length == 0 ? null : prefix);
        yield return new SseItem<object>(new { }, StreamEndpoints.SubscribedEvent);
        await foreach (var record in feed.Changes.ReadAllAsync(cancellationToken))
        {
            if (record.Change.Kind is StateChangeKind.Set or StateChangeKind.Deleted or StateChangeKind.Reset)
            {
                yield return new SseItem<object>(StateChangeReply.Of(record), "state");
            }
        }
    }
}

/// <summary>A change to a key-value.</summary>
/// <param name="At">When this node saw the change.</param>
/// <param name="Kind">What happened.</param>
/// <param name="Owner">The node that owns the key.</param>
/// <param name="Key">The key; empty for a reset.</param>
/// <param name="Text">The value, if it is UTF-8.</param>
/// <param name="Value">The value in Base64.</param>
/// <param name="Version">The number of the owner's write.</param>
/// <param name="MissedBefore">Whether earlier changes were lost because they arrived too fast.</param>
internal sealed record StateChangeReply(DateTimeOffset At, StateEventKind Kind, NodeId Owner, string Key, string? Text, ReadOnlyMemory<byte> Value, ulong Version, bool MissedBefore)
{
    public static StateChangeReply Of(StateRecord record)
    {
        var change = record.ToEvent();
        return new StateChangeReply(change.At, change.Kind, change.Owner, change.Key, Utf8Text.Of(change.Value.Span), change.Value, change.Version, change.MissedBefore);
    }
}
