using System.CommandLine;
using Chirps.Hosting;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Mesh;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Stores a message in a channel and shows its partition and offset.</summary>
internal static class PublishCommand
{
    public static Command Make(NodeAccess access)
    {
        var channel = new Argument<string>("channel") { Description = "The channel; created if it does not exist" };
        var key = new Option<string?>("--key") { Description = "Ordering key: messages with equal keys keep their order", HelpName = "key" };
        var topic = new Option<string?>("--topic", "-t") { Description = "Topic in the message's header (default: the channel)", HelpName = "topic" };
        var id = new Option<Guid?>("--id") { Description = "Message id (UUID); PostgreSQL and the embedded server store a repeated id once, Iggy stores it again", HelpName = "uuid" };
        var headers = HeaderOption.Make();
        var deadline = MessageOptions.Deadline();
        var count = new Option<int>("--count") { Description = "Number of times to publish it", DefaultValueFactory = _ => 1, HelpName = "n" };
        var command = new Command("publish", "Store a message in a durable channel and show its partition and offset") { channel };
        var payload = new Payload(command);
        foreach (var option in new Option[] { key, topic, headers, id, deadline, count })
        {
            command.Options.Add(option);
        }

        return access.Serve(command, async (call, cancellationToken) =>
        {
            var bytes = await payload.ReadAsync(call, LimitOptions.DurableBytesMax, cancellationToken);
            var body = new PublishRequest(call.Get(channel), Key: call.Get(key), Topic: call.Get(topic) ?? call.Get(channel), Count: call.Get(count), MessageId: call.Get(id))
            {
                DeadlineMilliseconds = MessageOptions.Milliseconds(call.Get(deadline)),
                Headers = call.Get(headers),
            };
            var reply = await call.Node.PostAsync<PublishReply>("/api/publish", body, bytes, cancellationToken);
            return Report(call, call.Get(channel), call.Get(count), reply, call.Node.LastDuration.TotalMilliseconds);
        });
    }

    private static int Report(NodeCall call, string channel, int count, PublishReply reply, double milliseconds)
    {
        var receipt = reply.Receipt!.Value.ToReceipt();
        if (call.Json)
        {
            call.WriteJson(new PublishedMessage(channel, receipt.Outcome, receipt.Reason, receipt.MessageId, receipt.Partition, receipt.Offset,
                Math.Round(milliseconds, 3), reply.Outcomes, reply.Problem));
        }
        else if (count == 1)
        {
            var place = receipt.Offset is { } offset ? $", partition {receipt.Partition}, offset {offset}" : "";
            Terminal.WriteLine(call.Output, "", MessageOptions.Name(receipt), Outcomes.Color(receipt.Outcome),
                $" in {DisplayFormat.Milliseconds(milliseconds)}: {Outcomes.Meaning(receipt)}{place} [{receipt.MessageId}]");
        }
        else
        {
            var counts = reply.Outcomes.OrderByDescending(one => one.Value).Select(one => $"{DisplayFormat.Count(one.Value)} {one.Key}");
            call.WriteLine($"{string.Join(", ", counts)} in {DisplayFormat.Milliseconds(milliseconds)}");
        }

        if (reply.Problem is { } problem && !call.Json)
        {
            call.WriteLine($"Reason: {DisplayFormat.Line(problem)}.");
        }

        return Outcomes.AreGood(reply.Outcomes.Keys) ? ExitCode.Ok : ExitCode.Negative;
    }
}

/// <summary>The output of <c>publish --json</c>.</summary>
internal sealed record PublishedMessage(
    string Channel, SendOutcome Outcome, SendFailure Reason, Guid MessageId, int? Partition, ulong? Offset, double LatencyMilliseconds, IReadOnlyDictionary<string, int> Outcomes, string? Problem);
