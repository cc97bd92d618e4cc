using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Sends a message to one member and shows the outcome.</summary>
internal static class SendCommand
{
    public static Command Make(NodeAccess access)
    {
        var target = new Argument<NodeId>("member")
        {
            Description = "Name of the member",
            CustomParser = result => NodeId.IsValid(result.Tokens[0].Value) ? new NodeId(result.Tokens[0].Value) : Refuse(result),
        };
        var topic = MessageOptions.Topic();
        var profile = MessageOptions.Profile();
        var headers = HeaderOption.Make();
        var deadline = MessageOptions.Deadline();
        var lane = MessageOptions.Lane();
        var id = new Option<Guid?>("--id") { Description = "Message id (UUID); a repeated send with the same id is delivered once", HelpName = "uuid" };
        var noWait = new Option<bool>("--no-wait") { Description = "Fail at once instead of waiting for queue space or a connection" };
        var count = new Option<int>("--count") { Description = "Number of times to send it", DefaultValueFactory = _ => 1, HelpName = "n" };
        var concurrency = new Option<int>("--concurrency") { Description = "Maximum number of sends at the same time", DefaultValueFactory = _ => 64, HelpName = "n" };
        var command = new Command("send", "Send a message to one member and show the result") { target };
        var payload = new Payload(command);
        foreach (var option in new Option[] { topic, profile, headers, deadline, lane, id, noWait, count, concurrency })
        {
            command.Options.Add(option);
        }

        return access.Serve(command, async (call, cancellationToken) =>
        {
            var bytes = await payload.ReadAsync(call, LimitOptions.ControlBytesMax, cancellationToken);
            var request = new SendRequest(
                call.Get(target), call.Get(topic)!, call.Get(profile), null, null,
                MessageOptions.Milliseconds(call.Get(deadline)), call.Get(noWait), call.Get(lane), call.Get(id), call.Get(count), call.Get(concurrency))
            {
                Headers = call.Get(headers),
            };
            var reply = await call.Node.PostAsync<SendReply>("/api/send", request, bytes, cancellationToken);
            return Report(call, request, reply, call.Node.LastDuration.TotalMilliseconds);
        });
    }

    private static int Report(NodeCall call, SendRequest request, SendReply reply, double milliseconds)
    {
        var receipt = reply.Receipt!;
        if (call.Json)
        {
            call.WriteJson(new SentMessage(
                request.Target, request.Topic, request.Profile, receipt.Outcome, receipt.Reason, receipt.MessageId, receipt.Offset, Math.Round(milliseconds, 3), reply.Outcomes));
        }
        else if (request.Count == 1)
        {
            Terminal.WriteLine(
                call.Output,
                "",
                MessageOptions.Name(receipt),
                Outcomes.Color(receipt.Outcome),
                $" in {DisplayFormat.Milliseconds(milliseconds)}: {Outcomes.Meaning(receipt)}{MessageOptions.Id(receipt)}");
        }
        else
        {
            call.WriteLine(
                $"{string.Join(", ", reply.Outcomes.OrderByDescending(one => one.Value).Select(one => $"{DisplayFormat.Count(one.Value)} {one.Key}"))} "
                    + $"in {DisplayFormat.Milliseconds(milliseconds)}; the last one: {Outcomes.Meaning(receipt)}");
        }

        return Outcomes.AreGood(reply.Outcomes.Keys) ? ExitCode.Ok : ExitCode.Negative;
    }

    private static NodeId Refuse(System.CommandLine.Parsing.ArgumentResult result)
    {
        result.AddError($"'{result.Tokens[0].Value}' is not a valid name: use 1 to 63 characters from A-Z a-z 0-9 . _ -, beginning with a letter or digit.");
        return default;
    }
}

/// <summary>The output of <c>send --json</c>.</summary>
internal sealed record SentMessage(
    NodeId Target, string Topic, MessageProfile Profile, SendOutcome Outcome, SendFailure Reason, Guid MessageId, ulong? Offset, double LatencyMilliseconds, IReadOnlyDictionary<string, int> Outcomes);
