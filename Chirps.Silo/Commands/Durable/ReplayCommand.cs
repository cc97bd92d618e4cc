using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Unicode;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Mesh;
using Chirps.Silo.Commands.Shell;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Reads the stored messages of a channel from the beginning, an offset or an instant, and optionally follows new ones.</summary>
internal static class ReplayCommand
{
    public static Command Make(NodeAccess access)
    {
        var channel = new Argument<string>("channel") { Description = "The channel" };
        var from = new Option<string>("--from")
        {
            Description = "Where to start: beginning, now (which follows), an offset, or a time (2026-01-31T12:00:00Z)",
            DefaultValueFactory = _ => "beginning",
            HelpName = "where",
        };
        from.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: { Length: > 0 } text }] && ReplayFrom.Parse(text) is null)
            {
                result.AddError($"--from takes {ReplayFrom.Expected}, not '{text}'.");
            }
        });
        var partition = new Option<int?>("--partition") { Description = "Read only this partition", HelpName = "n" };
        var limit = StreamOptions.Count("messages");
        var follow = new Option<bool>("--follow", "-f") { Description = "Continue with new messages, until Ctrl-C" };
        var resent = new Option<bool>("--include-resent") { Description = "Also show the copies of resent dead letters" };
        var command = new Command("replay", "Read the messages of a durable channel") { channel, from, partition, limit, follow, resent };
        return access.Serve(command, async (call, cancellationToken) =>
        {
            if (!call.Json && ReplayFrom.InstantOf(call.Get(from)!) is { } instant)
            {
                call.Error.WriteLine($"replaying from {Time(instant)}");
            }

            var query = $"/api/replay?channel={Uri.EscapeDataString(call.Get(channel))}&from={Uri.EscapeDataString(call.Get(from)!)}{MessageOutput.WithoutText}"
                + (call.Get(partition) is { } number ? $"&partition={number}" : "")
                + (call.Get(limit) is { } most ? $"&limit={most}" : "")
                + (call.Get(resent) ? "&includeResent=true" : "")
                + (call.Get(follow) ? "&follow=true" : "");
            return call.Get(follow) || call.Get(from) == "now"
                ? await StreamOptions.FollowAsync(call.Get(limit), stop => ReadAsync(call, query, call.Get(limit), stop), cancellationToken)
                : await ReadAsync(call, query, call.Get(limit), cancellationToken);
        });
    }

    private static async Task<int> ReadAsync(NodeCall call, string query, int? limit, CancellationToken cancellationToken)
    {
        var taken = 0;
        await foreach (var (type, (data, payload)) in call.Node.MessagesAsync(query, cancellationToken))
        {
            switch (type)
            {
                case StreamEndpoints.SubscribedEvent:
                    continue;
                case "end":
                    return ExitCode.Ok;
                case "error":
                    throw new CommandException(ExitCode.Failed, data.TryGetProperty("error", out var error) ? error.ToString() : "the server failed; the node's log says why");
            }

            Print(call, type, data, payload);
            taken += type == "message" ? 1 : 0;
            if (StandardOutput.HasFailed)
            {
                return ExitCode.OutputClosed;
            }

            if (taken == limit)
            {
                return ExitCode.Ok;
            }
        }

        throw new CommandException(ExitCode.Unreachable, "the node closed the stream early; it is stopping or has stopped");
    }

    private static string Time(DateTimeOffset at) => at.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static void Print(NodeCall call, string type, JsonElement data, ReadOnlyMemory<byte> payload)
    {
        if (call.Json && type == "message")
        {
            MessageOutput.WriteJson(call.Output, "{\"message\":", data, payload, "}");
            return;
        }

        if (call.Json)
        {
            call.WriteJson(new Dictionary<string, JsonElement> { [type] = data });
            return;
        }

        if (type == "gap")
        {
            var gap = data.Deserialize<GapReply>(NodeClient.Json)!;
            call.Error.WriteLine($"partition {gap.Partition}: offsets {gap.Wanted} to {gap.First - 1} are no longer stored; continuing at {gap.First}");
            return;
        }

        var message = data.Deserialize<ReplayMessage>(NodeClient.Json)!;
        var key = message.Key is null ? "" : $"[{DisplayFormat.Line(message.Key)}] ";

        // The topic of an event of an Orleans stream is its type, which its binary payload does not show.
        var topic = message.Topic is null || Utf8.IsValid(payload.Span) ? "" : $"{DisplayFormat.Line(message.Topic)} ";
        var failure = message.Dead is { } dead ? $"  ({DisplayFormat.Line(dead.Error ?? dead.Reason)}; {DisplayFormat.Line(dead.Consumer ?? dead.Subscription)})" : "";
        MessageOutput.WriteText(call.Output, $"{$"{message.Partition}:{message.Offset}",-10}  {Time(message.StoredAt)}  {DisplayFormat.Line(message.From ?? "-"),-12}  {key}{topic}",
            payload.Span, HeaderOption.Text(message.Headers) + failure);
    }
}
