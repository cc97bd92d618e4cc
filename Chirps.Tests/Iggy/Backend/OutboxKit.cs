using System.Diagnostics.Metrics;
using System.Text;
using Chirps.Channels.Publishing;
using Chirps.Channels.Queuing;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Chirps.Node.Metrics;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Uses an outbox without a node. Messages are texts.</summary>
internal static class OutboxKit
{
    /// <summary>Counts for no node.</summary>
    public static Losses OutboxLosses { get; } = new(new MetricTable(new Meter(nameof(OutboxKit))));

    /// <returns>Whether all were accepted.</returns>
    public static async Task<bool> Append(Outbox outbox, params string[] texts)
        => (await Task.WhenAll(texts.Select(Message).Select(outbox.TryAppendAsync))).All(static isKept => isKept);

    public static void Remove(Outbox outbox, params string[] texts)
    {
        using var batch = outbox.Peek(0)!;
        outbox.Remove([.. batch.Messages.Where(message => texts.Contains(TextOf(message)))]);
    }

    public static List<string> Texts(Outbox outbox)
    {
        var texts = new List<string>();
        for (var next = 0ul; outbox.Peek(next) is { } batch; next = batch.Next)
        {
            texts.AddRange(batch.Messages.Select(TextOf));
            batch.Dispose();
        }

        return texts;
    }

    private static string TextOf(OutboxMessage message) => Encoding.UTF8.GetString(message.Message.Payload.Span);

    private static OutgoingMessage Message(string text) => new("orders", new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "t", new HybridTimestamp(1)), Encoding.UTF8.GetBytes(text));
}
