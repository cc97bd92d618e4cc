using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Chirps.Hosting.Http;
using Chirps.Iggy.Durable;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Shows how far the readers of a channel are behind.</summary>
internal static class LagCommand
{
    public static Command Make(NodeAccess access)
    {
        var channel = new Argument<string>("channel") { Description = "The channel" };
        var consumers = new Option<string[]>("--consumer") { Description = "Show only this reader; may be repeated", DefaultValueFactory = _ => [], HelpName = "name" };
        var most = new Option<long?>("--max") { Description = "Exit with code 1 if more than this many messages wait for a reader, for alerts", HelpName = "n" };
        return access.Serve(new Command("lag", "Show how far the readers of a durable channel are behind") { channel, consumers, most }, async (call, cancellationToken) =>
        {
            var query = string.Concat(call.Get(consumers)!.Select(one => $"&consumer={Uri.EscapeDataString(one)}"));
            var json = await call.Node.GetAsync<JsonElement>($"/api/lag?channel={Uri.EscapeDataString(call.Get(channel))}{query}", cancellationToken);
            var answer = call.Node.Read<LagReply>(json);
            if (call.Json)
            {
                call.WriteRaw(json);
            }
            else
            {
                Print(call.Output, answer);
            }

            return call.Get(most) is { } limit && await IsAboveAsync(call.Node, answer, limit, cancellationToken) ? ExitCode.Negative : ExitCode.Ok;
        });
    }

    /// <summary>Whether a reader is too far behind. Without readers, all messages of the channel wait.</summary>
    private static async Task<bool> IsAboveAsync(NodeClient node, LagReply answer, long limit, CancellationToken cancellationToken)
        => answer.Consumers.Count > 0
            ? answer.Consumers.Any(one => (long)one.Lag > limit)
            : (await node.GetAsync<ChannelsReply>($"/api/channels?name={Uri.EscapeDataString(answer.Channel)}", cancellationToken)).Channels.Any(channel => (long)channel.Messages > limit);

    private static void Print(TextWriter output, LagReply answer)
    {
        TextTable.Column[] columns =
        [
            new("READER"), new("PARTITION", IsNumber: true), new("READ TO", IsNumber: true), new("NEXT", IsNumber: true), new("LAG", IsNumber: true), new("OWNER"), new("OLDEST RUNNING"),
        ];
        var shown = answer.Consumers.Any(static consumer => consumer.Group) ? Range.All : ..^2;
        var table = new TextTable(columns[shown]);
        foreach (var consumer in answer.Consumers)
        {
            foreach (var one in consumer.Partitions)
            {
                var stored = one.StoredOffset is { } offset ? Number(offset) : "-";
                (string, string?)[] cells =
                [
                    (consumer.Consumer, null), (Number(one.Partition), null), (stored, null), (Number(one.NextOffset), null), (Number(one.Lag), one.Lag > 0 ? "yellow" : "green"),
                    (one.Owner ?? "-", null), (Running(one), null),
                ];
                table.Add(cells[shown]);
            }
        }

        table.Print(output);
        var readers = DisplayFormat.Count(answer.Consumers.Count, "reader");
        output.WriteLine(answer.Consumers.Count == 0
            ? $"No reader has stored its progress in {DisplayFormat.Line(answer.Channel)}."
            : $"{DisplayFormat.Line(answer.Channel)}: {readers}, the furthest behind by {DisplayFormat.Count(answer.Consumers.Max(one => one.Lag), "message")}.");
        if (answer.Consumers.MinBy(static consumer => consumer.OldestStoredAt ?? DateTimeOffset.MaxValue) is { OldestStoredAt: { } oldest } latest)
        {
            output.WriteLine($"The oldest message has waited {DisplayFormat.Age(DateTimeOffset.UtcNow - oldest)} for {DisplayFormat.Line(latest.Consumer)}.");
        }

        foreach (var paused in answer.Consumers.Where(static consumer => consumer.Paused))
        {
            output.WriteLine($"{DisplayFormat.Line(paused.Consumer)} is paused, until you run chirps groups resume.");
            foreach (var owner in paused.Partitions.Where(static partition => partition.IsOwnerSilent).Select(static partition => partition.Owner!).Distinct())
            {
                output.WriteLine($"Warning: {DisplayFormat.Line(owner)} may still handle its messages. Versions before 0.6 ignore a pause.");
            }
        }
    }

    private static string Running(PartitionLag partition) => partition switch
    {
        { IsOwnerSilent: true } => "no answer",
        { Running: { Key: { } key } running } => $"{DisplayFormat.Age(running.Duration)}, offset {running.Offset}, key {key}",
        { Running: { } running } => $"{DisplayFormat.Age(running.Duration)}, offset {running.Offset}",
        _ => "-",
    };

    private static string Number<T>(T number)
        where T : IFormattable => number.ToString(null, CultureInfo.InvariantCulture);
}
