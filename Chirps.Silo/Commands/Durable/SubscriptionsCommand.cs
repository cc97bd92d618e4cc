using System.CommandLine;
using System.Text.Json;
using Chirps.Hosting.Http;
using Chirps.Iggy.Durable;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Lists the subscriptions of a stream provider, and retires a grain class.</summary>
internal static class SubscriptionsCommand
{
    public static Command Make(NodeAccess access)
    {
        var channel = new Argument<string>("channel") { Description = "The provider's channel: orleans/SERVICE/PROVIDER" };
        var stream = new Option<string>("--stream") { Description = "Show only the explicit subscriptions whose NAMESPACE/KEY begins with this", HelpName = "prefix" };
        var limit = new Option<int>("--limit") { Description = "Show at most this many explicit subscriptions", DefaultValueFactory = _ => 100, HelpName = "n" };
        var retire = new Option<string>("--retire") { Description = "End all subscriptions of a grain class that you have removed", HelpName = "class" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation" };
        return access.Serve(new Command("subscriptions", "List the subscriptions of an Orleans stream provider") { channel, stream, limit, retire, yes }, async (call, cancellationToken) =>
        {
            var query = $"?channel={Uri.EscapeDataString(call.Get(channel))}";
            await (call.Get(retire) is { } name
                ? RetireAsync(call, query, name, call.Get(yes), cancellationToken)
                : ListAsync(call, $"{query}&stream={Uri.EscapeDataString(call.Get(stream) ?? "")}&limit={call.Get(limit)}", cancellationToken));
            return ExitCode.Ok;
        });
    }

    private static async Task RetireAsync(NodeCall call, string query, string name, bool isConfirmed, CancellationToken cancellationToken)
    {
        if (!isConfirmed)
        {
            await call.ConfirmAsync($"This ends all subscriptions of {DisplayFormat.Line(name)}, and passes over the events that wait for it.", cancellationToken);
        }

        var reply = await call.Node.PostAsync<RetireReply>($"/api/subscriptions/retire{query}&class={Uri.EscapeDataString(name)}", null, cancellationToken);
        call.WriteResult(reply, $"Retired {DisplayFormat.Line(name)}, with {DisplayFormat.Count(reply.EndedSubscriptions, "explicit subscription")}.");
    }

    private static async Task ListAsync(NodeCall call, string query, CancellationToken cancellationToken)
    {
        var json = await call.Node.GetAsync<JsonElement>($"/api/subscriptions{query}", cancellationToken);
        if (call.Json)
        {
            call.WriteRaw(json);
            return;
        }

        var report = call.Node.Read<SubscriptionReport>(json);
        var classes = new TextTable([new("CLASS"), new("CLUSTER"), new("IMPLICIT"), new("STATE")]);
        foreach (var one in report.Classes)
        {
            var state = one.AbsentSince is { } since ? ($"absent since {since:u}", "yellow") : ("present", "green");
            classes.Add([(one.Class, null), (one.Cluster, null), (string.Join(", ", one.Patterns.DefaultIfEmpty("-")), null), state]);
        }

        var subscriptions = new TextTable([new("STREAM"), new("SUBSCRIBER"), new("MADE IN")]);
        foreach (var one in report.Explicit)
        {
            subscriptions.Add([(one.Stream, null), (one.Subscriber, null), (one.Cluster, null)]);
        }

        classes.Print(call.Output);
        call.WriteLine("");
        subscriptions.Print(call.Output);
        var rest = report.Explicit.Count < report.ExplicitCount ? $" These are the first {report.Explicit.Count}; see --stream and --limit." : "";
        call.WriteLine($"{DisplayFormat.Count(report.ExplicitCount, "explicit subscription")}.{rest}");
    }
}
