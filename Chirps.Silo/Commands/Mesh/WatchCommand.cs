using System.CommandLine;
using System.Text.Json;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Shows membership changes as they happen, with accusers and reasons.</summary>
internal static class WatchCommand
{
    public static Command Make(NodeAccess access)
    {
        var count = StreamOptions.Count("changes");
        var exec = new Option<string?>("--exec")
        {
            Description = "Run this program for the changes. It reads them from standard input, one JSON object per line; changes in quick succession share a run",
            HelpName = ArgumentValidation.PathHelp,
        };
        return access.Serve(new Command("watch", "Show membership changes as they happen, with accusers and reasons, until Ctrl-C") { count, exec }, async (call, cancellationToken) =>
        {
            await using var script = call.Get(exec) is { } program ? new EventScript(program, call.Error) : null;
            return await StreamOptions.RunAsync(call, "/api/events", call.Get(count), () => Begin(call), data => Take(call, script, data.Fields, cancellationToken), cancellationToken);
        });
    }

    private static void Begin(NodeCall call) => call.Error.WriteLine("watching the membership; press Ctrl-C to stop");

    private static async Task Take(NodeCall call, EventScript? script, JsonElement data, CancellationToken cancellationToken)
    {
        if (script is not null)
        {
            await script.AddAsync(data.GetRawText(), cancellationToken);
        }

        await Print(call, data, cancellationToken);
    }

    private static async Task Print(NodeCall call, JsonElement data, CancellationToken cancellationToken)
    {
        var change = data.Deserialize<EventReply>(NodeClient.Json)!;
        var accused = change.Kind == nameof(MemberStatusChanged) && change.NewState is MemberState.Suspect or MemberState.Dead;
        var evidence = accused ? await Evidence(call, change.Member.Id, cancellationToken) : null;
        if (call.Json)
        {
            call.WriteJson(new WatchedChange(change.Version, change.At, change.Kind, change.Member, change.OldState, change.NewState, change.Accuser, evidence));
            return;
        }

        var what = change.Kind switch
        {
            nameof(MemberJoined) => "joined",
            nameof(MemberLeft) => "left",
            nameof(MemberUpdated) => "moved",
            _ => $"{change.OldState} -> {change.NewState}",
        };
        var why = change.Kind is nameof(MemberJoined) or nameof(MemberUpdated)
            ? $"at {change.Member.Address}, generation {change.Member.Generation}"
            : Reasons(change, evidence);
        var (padded, reason) = why.Length > 0 ? ($"{what,-16}", $"  {why}") : (what, "");
        Terminal.WriteLine(call.Output, $"{DisplayFormat.Clock(change.At)}  {change.Member.Id.Value,-16}  ", padded, MembersCommand.Color(change.NewState), reason);
    }

    /// <summary>Returns the accusation behind a suspicion or death; <see langword="null"/> if there is none, or if the node has removed the member since.</summary>
    private static async Task<MemberAccusation?> Evidence(NodeCall call, NodeId member, CancellationToken cancellationToken)
    {
        try
        {
            var reply = await call.Node.GetAsync<MemberReply>($"/membership/{Uri.EscapeDataString(member.Value)}", cancellationToken);
            return reply.Evidence is { Accusations: [.., var last] } ? last : null;
        }
        catch (CommandException exception) when (exception.ExitCode == ExitCode.Negative)
        {
            return null;
        }
    }

    private static string Reasons(EventReply change, MemberAccusation? accusation)
    {
        var parts = new List<string>();
        if (change.Accuser is { } accuser)
        {
            parts.Add($"accused by {accuser}");
        }

        if (accusation is { Helpers.Count: > 0 })
        {
            parts.Add($"helpers got no reply: {string.Join(", ", accusation.Helpers.Select(helper => helper.Nacked ? helper.Id.Value : $"{helper.Id} (no report)"))}");
        }

        if (accusation is { Confirmations.Count: > 0 })
        {
            parts.Add($"confirmed by {string.Join(", ", accusation.Confirmations.Select(one => one.By.Value))}");
        }

        if (change.NewState == MemberState.Dead && accusation?.EndedBy is { } declaredBy && declaredBy != change.Accuser)
        {
            parts.Add($"declared by {declaredBy}");
        }

        return string.Join("; ", parts);
    }
}

/// <summary>A membership change in the output of <c>watch --json</c>.</summary>
internal sealed record WatchedChange(
    ulong Version, DateTimeOffset At, string Kind, MemberInfo Member, MemberState? OldState, MemberState NewState, NodeId? Accuser, MemberAccusation? Accusation);
