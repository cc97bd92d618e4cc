using System.CommandLine;
using System.Text.Json;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Shows the messages of a topic as they arrive at the node.</summary>
internal static class SubscribeCommand
{
    public static Command Make(NodeAccess access)
    {
        var topic = new Argument<string>("topic") { Description = "The topic" };
        var matching = new Option<bool>("--matching") { Description = "The topic is a pattern, such as 'orders.*.eu' or 'orders.>'" };
        var count = StreamOptions.Count("messages");
        return access.Serve(new Command("subscribe", "Show the messages of a topic as they arrive at the node, until Ctrl-C") { topic, matching, count }, (call, cancellationToken) =>
            StreamOptions.RunAsync(
                call,
                $"/api/subscribe?topic={Uri.EscapeDataString(call.Get(topic))}{(call.Get(matching) ? "&matching=true" : "")}{MessageOutput.WithoutText}",
                call.Get(count),
                begin: () => call.Error.WriteLine($"subscribed to {DisplayFormat.Line(call.Get(topic))}; press Ctrl-C to stop"),
                take: data =>
                {
                    Print(call, data, showsTopic: call.Get(matching));
                    return Task.CompletedTask;
                },
                cancellationToken));
    }

    private static void Print(NodeCall call, MessageEvent data, bool showsTopic)
    {
        if (call.Json)
        {
            MessageOutput.WriteJson(call.Output, "", data.Fields, data.Payload, "");
            return;
        }

        var message = data.Fields.Deserialize<MessageReply>(NodeClient.Json)!;
        var topic = showsTopic ? $"{DisplayFormat.Line(message.Topic)}  " : "";
        MessageOutput.WriteText(
            call.Output,
            $"{DisplayFormat.Clock(DateTimeOffset.Now)}  {message.From.Value,-16}  {message.Profile,-9}  {topic}",
            data.Payload.Span,
            HeaderOption.Text(message.Headers));
    }
}
