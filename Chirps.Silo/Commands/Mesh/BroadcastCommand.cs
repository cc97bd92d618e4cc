using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Sends a message to every member and shows the outcome for each.</summary>
internal static class BroadcastCommand
{
    public static Command Make(NodeAccess access)
    {
        var text = new Argument<string>("text") { Description = "The message" };
        var topic = MessageOptions.Topic();
        var profile = MessageOptions.Profile();
        var headers = HeaderOption.Make();
        return access.Serve(new Command("broadcast", "Send a message to every member and show each result") { text, topic, profile, headers }, async (call, cancellationToken) =>
        {
            var request = new BroadcastRequest(call.Get(topic)!, call.Get(profile), call.Get(text)) { Headers = call.Get(headers) };
            var receipt = await call.Node.PostAsync<BroadcastReceipt>("/api/broadcast", request, cancellationToken);
            return Report(call, receipt, call.Node.LastDuration.TotalMilliseconds);
        });
    }

    private static int Report(NodeCall call, BroadcastReceipt receipt, double milliseconds)
    {
        var all = receipt.Members.Select(one => one.Receipt).Concat(receipt.Stored is { } stored ? [stored] : []).ToList();
        if (call.Json)
        {
            call.WriteJson(new BroadcastMessage(
                [.. receipt.Members.Select(one => new BroadcastCopy(one.Member, one.Receipt.Outcome, one.Receipt.Reason, one.Receipt.MessageId))], receipt.Stored, Math.Round(milliseconds, 3)));
        }
        else if (receipt.Stored is { } durable)
        {
            Terminal.WriteLine(
                call.Output,
                "",
                MessageOptions.Name(durable),
                Outcomes.Color(durable.Outcome),
                $" in {DisplayFormat.Milliseconds(milliseconds)}: {Outcomes.Meaning(durable)}{MessageOptions.Id(durable)}");
        }
        else
        {
            var table = new TextTable(new("MEMBER"), new("OUTCOME"), new("MEANING"));
            foreach (var (member, one) in receipt.Members.Select(one => (one.Member, one.Receipt)))
            {
                table.Add((member.Value, null), (MessageOptions.Name(one), Outcomes.Color(one.Outcome)), (Outcomes.Meaning(one), null));
            }

            if (receipt.Members.Count > 0)
            {
                table.Print(call.Output);
            }

            call.WriteLine(
                receipt.Members.Count == 0
                    ? "There are no other members."
                    : $"{all.Count(one => Outcomes.IsGood(one.Outcome))} of {receipt.Members.Count} in {DisplayFormat.Milliseconds(milliseconds)}.");
        }

        return all.Count > 0 && all.TrueForAll(one => Outcomes.IsGood(one.Outcome)) ? ExitCode.Ok : ExitCode.Negative;
    }
}

/// <summary>The output of <c>broadcast --json</c>.</summary>
internal sealed record BroadcastMessage(IReadOnlyList<BroadcastCopy> Members, SendReceipt? Stored, double LatencyMilliseconds);

/// <summary>The outcome of a broadcast for one member.</summary>
internal sealed record BroadcastCopy(NodeId Member, SendOutcome Outcome, SendFailure Reason, Guid MessageId);
