using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Iggy.Durable;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Pauses, resumes and moves consumer groups.</summary>
internal sealed class GroupsCommand
{
    private readonly Argument<string> _channel = new("channel") { Description = "The channel" };
    private readonly Argument<string> _group = new("group") { Description = "The group, as chirps lag shows it" };

    public static Command Make(NodeAccess access) => new("groups", "Pause, resume or move a consumer group")
    {
        new GroupsCommand().MakePause(access),
        new GroupsCommand().MakeResume(access),
        new GroupsCommand().MakeMove(access),
    };

    private static string Effect(GroupMove move)
    {
        return $"repeats {Amount(move.Repeated)}, and skips {Amount(move.Skipped)}";

        string Amount(ulong count) => (move.IsExact || count == 0 ? "" : "up to ") + DisplayFormat.Count(count, "message");
    }

    private Command MakePause(NodeAccess access)
        => access.Serve(new Command("pause", "Pause a group on all nodes, and wait for its running handlers") { _channel, _group }, async (call, cancellationToken) =>
        {
            var reply = await call.Node.PostAsync<PauseReply>(Path(call, "pause"), null, cancellationToken);
            call.WriteResult(reply, reply.HandlersEnded ? $"{Name(call)} is paused." : $"{Name(call)} is paused, but handlers may still be running. chirps lag shows them.");
            return reply.HandlersEnded ? ExitCode.Ok : ExitCode.Negative;
        });

    private Command MakeResume(NodeAccess access) => access.Serve(new Command("resume", "Let a paused group continue") { _channel, _group }, async (call, cancellationToken) =>
    {
        await call.Node.PostAsync<object?>(Path(call, "resume"), null, cancellationToken);
        if (!call.Json)
        {
            call.WriteLine($"{Name(call)} is no longer paused.");
        }

        return ExitCode.Ok;
    });

    private Command MakeMove(NodeAccess access)
    {
        var to = new Option<string>("--to") { Description = "The position: beginning, end, or a time, which is UTC unless it has a zone", HelpName = "position", Required = true };
        var clear = new Option<bool>("--clear-handled") { Description = "On PostgreSQL, delete the group's marks of handled messages" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show how many messages would be repeated or skipped" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation" };
        var command = new Command("move", "Set the position of a paused or stopped group, to repeat or skip messages") { _channel, _group, to, clear, dryRun, yes };
        return access.Serve(command, async (call, cancellationToken) =>
        {
            var text = call.Get(to)!;
            _ = ReplayFrom.PositionOf(text) ?? throw new CommandException(ExitCode.Usage, $"--to takes {ReplayFrom.ExpectedPosition}, not '{text}'");
            var path = $"{Path(call, "move")}&to={Uri.EscapeDataString(text)}";
            var preview = await call.Node.GetAsync<GroupMove>(path, cancellationToken);
            var place = ReplayFrom.InstantOf(text) is { } instant ? $"{instant:u}" : text;
            var plan = $"Moving {Name(call)} to {place} {Effect(preview)}.";
            if (preview is { HasHandledMarks: true, Repeated: > 0 } && !call.Get(clear))
            {
                call.Error.Warn(preview.Unmarked == 0
                    ? "handlers that call TryMarkHandledAsync skip the repeated messages, unless you add --clear-handled"
                    : $"the marks of up to {DisplayFormat.Count(preview.Unmarked, "repeated message")} have expired, so handlers that call TryMarkHandledAsync do their work again. "
                        + "They skip any others, unless you add --clear-handled");
            }

            if (call.Get(dryRun))
            {
                call.WriteResult(preview, plan);
                return ExitCode.Ok;
            }

            if (!call.Get(yes))
            {
                await call.ConfirmAsync(plan, cancellationToken);
            }

            var move = await call.Node.PostAsync<GroupMove>($"{path}&clearHandled={call.Get(clear)}", null, cancellationToken);
            call.WriteResult(move, $"Moved {Name(call)} to {place}. When it is resumed or started, it {Effect(move)}.");
            return ExitCode.Ok;
        });
    }

    private string Name(NodeCall call) => DisplayFormat.Line(call.Get(_group));

    private string Path(NodeCall call, string action) => $"/api/groups/{action}?channel={Uri.EscapeDataString(call.Get(_channel))}&group={Uri.EscapeDataString(call.Get(_group))}";
}
