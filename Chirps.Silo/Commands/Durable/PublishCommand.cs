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
        var at = new Option<string?>("--at") { Description = "Publish it at this time, like 2026-01-31T12:00:00Z (UTC unless it has an offset)", HelpName = "time" };
        var delay = new DurationOption("--delay", "Publish it after this time") { RefusesCapitalM = true };
        var command = new Command("publish", "Store a message in a durable channel and show its partition and offset") { channel };
        var payload = new Payload(command);
        foreach (var option in new Option[] { key, topic, headers, id, deadline, count, at, delay })
        {
            command.Options.Add(option);
        }

        return access.Serve(command, async (call, cancellationToken) =>
        {
            var timing = TimingOf(call.Get(at), call.Get(delay));
            var bytes = await payload.ReadAsync(call, LimitOptions.DurableBytesMax, cancellationToken);
            var body = new PublishRequest(call.Get(channel), Key: call.Get(key), Topic: call.Get(topic) ?? call.Get(channel), Count: call.Get(count), MessageId: call.Get(id))
            {
                DeadlineMilliseconds = MessageOptions.Milliseconds(call.Get(deadline)),
                Headers = call.Get(headers),
            };
            if (timing is not null)
            {
                // It has its own route, so that an older node cannot publish it at once.
                var delayed = await call.Node.PostAsync<DelayedReply>($"/api/delayed?{timing}", body, bytes, cancellationToken);
                call.WriteResult(delayed, $"Delayed until {delayed.DueAt:u} [{delayed.Id}]");
                return ExitCode.Ok;
            }

            var reply = await call.Node.PostAsync<PublishReply>("/api/publish", body, bytes, cancellationToken);
            return Report(call, call.Get(channel), call.Get(count), reply, call.Node.LastDuration.TotalMilliseconds);
        });
    }

    /// <returns>The query for a delayed message; <see langword="null"/> for an ordinary one.</returns>
    private static string? TimingOf(string? at, TimeSpan? delay) => (at, delay) switch
    {
        (null, null) => null,
        (null, { } time) => $"delayMilliseconds={(long)time.TotalMilliseconds}",
        (_, not null) => throw new CommandException(ExitCode.Usage, "give either --at or --delay"),
        _ when TimedEndpoints.TimeOf(at) is null => throw new CommandException(ExitCode.Usage, $"--at takes {TimedEndpoints.ExpectedTime}"),
        _ => $"at={Uri.EscapeDataString(at)}",
    };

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
