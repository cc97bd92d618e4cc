using System.CommandLine;
using System.Globalization;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Shows the members as the node sees them, with its links to them.</summary>
internal static class MembersCommand
{
    /// <summary>Minimum terminal width for the columns that help with troubleshooting.</summary>
    private const int Wide = 130;

    public static Command Make(NodeAccess access)
    {
        var member = new Argument<string?>("member") { Description = "Show only this member, with accusations and state changes", Arity = ArgumentArity.ZeroOrOne };
        var names = new Option<bool>("--names") { Description = "Show only the names, one per line" };
        var where = new Option<string[]>("--where") { Description = "Show only members with this key-value: shard=7, or shard for any value; may be repeated", HelpName = "key=value" };
        var role = new Option<string?>("--role") { Description = "Show only members with this role", HelpName = "name" };
        var command = new Command("members", "Show the members, worst first") { member, names, role, where };
        member.Validators.Add(result =>
        {
            // The parser assigns a mistyped option to the optional argument.
            if (result.Tokens is [{ Value: ['-', ..] and var option }, ..])
            {
                result.AddError($"unknown option '{option}'.{Similar.Hint(option, command.Options.Select(one => one.Name))}");
            }
        });
        return access.Serve(command, async (call, cancellationToken) =>
        {
            if (call.Get(member) is { } one)
            {
                var detail = await call.Node.GetAsync<MemberReply>($"/membership/{Uri.EscapeDataString(one)}", cancellationToken);
                if (call.Json)
                {
                    call.WriteJson(detail);
                }
                else
                {
                    MemberText.Print(call, detail);
                }

                return ExitCode.Ok;
            }

            var reply = await call.Node.MembersAsync(cancellationToken);
            var (wantedRole, wanted) = (call.Get(role), call.Get(where) ?? []);
            reply = reply with { Members = [.. reply.Members.Where(member => (wantedRole is null || member.Roles.Contains(wantedRole)) && Array.TrueForAll(wanted, one => Has(member, one)))] };
            if (call.Json)
            {
                call.WriteJson(reply);
            }
            else if (call.Get(names))
            {
                reply.Members.ToList().ForEach(member => call.WriteLine(member.Id.Value));
            }
            else
            {
                Print(call.Output, reply);
            }

            return reply.Members.Count > 0 ? ExitCode.Ok : ExitCode.Negative;
        });
    }

    private static bool Has(MemberRow member, string wanted)
    {
        var parts = wanted.Split('=', 2);
        return member.KeyValues?.TryGetValue(parts[0], out var value) == true && (parts.Length == 1 || value == parts[1]);
    }

    /// <summary>Orders members by state: dead, suspect, alive, left. Within a state, the node itself is first, then the members with the latest heartbeats.</summary>
    public static IEnumerable<MemberRow> WorstFirst(IEnumerable<MemberRow> members) => members
        .OrderBy(member => member.State switch
        {
            MemberState.Dead => 0,
            MemberState.Suspect => 1,
            MemberState.Alive => 2,
            _ => 3,
        })
        .ThenByDescending(member => member.IsSelf)
        .ThenByDescending(member => Math.Round(member.Phi))
        .ThenBy(member => member.Id.Value, StringComparer.Ordinal);

    public static void Print(TextWriter output, MembersReply reply)
    {
        var hasLabels = reply.Members.Any(static member => member.Roles.Count > 0 || member.Zone.Length > 0);
        TextTable.Column[] labelColumns = hasLabels ? [new("ROLES"), new("ZONE")] : [];
        var hasTemporary = reply.Members.Any(static member => member.Disk == nameof(DiskKind.Temporary));
        TextTable.Column[] diskColumn = hasTemporary ? [new("DISK")] : [];
        var table = new TextTable(
        [
            new("NODE"), new("STATE"), new("ADDRESS"), new("RTT", IsNumber: true), new("SINCE", IsNumber: true), new("ACCUSED BY"), .. labelColumns, .. diskColumn,
            new("VERSION", WidthNeeded: Wide), new("GENERATION", WidthNeeded: Wide), new("INC", IsNumber: true, Wide), new("PHI", IsNumber: true, Wide),
            new("LINK", WidthNeeded: Wide), new("STREAMS", IsNumber: true, Wide), new("KEY-VALUES", WidthNeeded: Wide),
        ]);
        foreach (var member in WorstFirst(reply.Members))
        {
            (string, string?)[] labels = hasLabels ? [(OrDash(string.Join(',', member.Roles)), null), (OrDash(member.Zone), null)] : [];
            (string, string?)[] disk = hasTemporary ? [(member.Disk ?? "-", null)] : [];
            table.Add(
            [
                (member.IsSelf ? $"{member.Id}*" : member.Id.Value, null),
                (member.State.ToString(), Color(member.State)),
                (member.Address, null),
                (DisplayFormat.Milliseconds(member.RttMilliseconds), null),
                (DisplayFormat.Age(reply.At - member.Since), null),
                (member.AccusedBy?.Value ?? "-", null),
                .. labels,
                .. disk,
                (member.Version ?? "-", null),
                (member.Generation.ToString(CultureInfo.InvariantCulture), null),
                (member.Incarnation.ToString(CultureInfo.InvariantCulture), null),
                (member.IsSelf ? "-" : member.Phi.ToString("0.0", CultureInfo.InvariantCulture), null),
                (member.Link ?? "-", null),
                (member.IsSelf ? "-" : member.Streams.ToString(CultureInfo.InvariantCulture), null),
                (member.KeyValues is { Count: > 0 } pairs ? string.Join(' ', pairs.Select(static pair => $"{pair.Key}={pair.Value}")) : "-", null),
            ]);
        }

        table.Print(output);
        output.WriteLine($"{Sentence(reply)} Seen by {reply.Node} (*) of cluster {reply.Cluster}; local health {reply.LocalHealth} ({Health(reply)}).");
        if (!reply.Joined)
        {
            output.WriteLine($"{reply.Node} has not joined: no seed has answered yet, or it has left.");
        }
    }

    /// <summary>Returns the color of a state, which is always shown with its name.</summary>
    public static string Color(MemberState state) => state switch
    {
        MemberState.Alive => "green",
        MemberState.Suspect => "yellow",
        MemberState.Dead => "red",
        _ => "grey",
    };

    private static string OrDash(string text) => text.Length > 0 ? text : "-";

    private static string Sentence(MembersReply reply)
    {
        if (reply.Members.Count == 0)
        {
            return "No member matches.";
        }

        var counts = reply.Members.GroupBy(member => member.State).OrderBy(group => group.Key).Select(group => $"{group.Count()} {group.Key.ToString().ToLowerInvariant()}");
        return $"{reply.Members.Count} {(reply.Members.Count == 1 ? "member" : "members")}: {string.Join(", ", counts)}.";
    }

    private static string Health(MembersReply reply)
    {
        if (reply.LocalHealth == 0)
        {
            return "healthy";
        }

        if (reply.Members.Any(static member => !member.IsSelf && member.State == MemberState.Alive))
        {
            return "this node is slow, so it accuses others later";
        }

        return reply.Members.All(static member => member.IsSelf) ? "this node was slow" : "this node is slow or gets no answers";
    }
}
