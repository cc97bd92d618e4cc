using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Chirps.Consensus.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Leases;

/// <summary>Shows leases with their holders and waiters, revokes a lease, rewinds a schedule, and recovers or founds the group of voters.</summary>
internal static class LeasesCommand
{
    private const int QueryLengthMax = 8000;

    public static Command Make(NodeAccess access)
    {
        var name = new Argument<string>("name") { Description = "The lease" };
        var revoke = access.Serve(new Command("revoke", "Revoke a lease from its holder; the next waiter gets it") { name }, async (call, cancellationToken) =>
        {
            // Nodes of 0.3.0 read only the query, which web servers limit to about 8 KiB.
            var query = $"?name={Uri.EscapeDataString(call.Get(name))}";
            await call.Node.PostAsync<JsonElement>($"/api/leases/revoke{(query.Length < QueryLengthMax ? query : "")}", new RevokeRequest(call.Get(name)), cancellationToken);
            Confirm(call, new { revoked = call.Get(name) }, $"The holder releases '{DisplayFormat.Line(call.Get(name))}' within the lease time.");
            return ExitCode.Ok;
        });
        var recover = access.Serve(new Command("recover", "Continue with this node as the only voter, after a majority of the voters lost their disks") { Yes() }, async (call, cancellationToken) =>
        {
            await call.Node.PostAsync<JsonElement>("/api/leases/recover", null, cancellationToken);
            Confirm(call, new { recovered = true }, "The node is the only voter now. Other members are added to the voters as they connect.");
            return ExitCode.Ok;
        });
        var list = access.Serve(new Command("leases", "Show the leases, their holders and waiters"), async (call, cancellationToken) =>
        {
            var json = await call.Node.GetAsync<JsonElement>("/api/leases", cancellationToken);
            if (call.Json)
            {
                call.WriteRaw(json);
            }
            else
            {
                Print(call, call.Node.Read<LeasesReply>(json));
            }

            return ExitCode.Ok;
        });
        list.Subcommands.Add(revoke);
        list.Subcommands.Add(ScheduleCommands.MakeList(access));
        list.Subcommands.Add(ScheduleCommands.MakeRetire(access));
        list.Subcommands.Add(MakeRewind(access));
        list.Subcommands.Add(recover);
        list.Subcommands.Add(MakeBootstrap(access, "bootstrap", "Begin with no leases and values, without waiting for nodes that do not answer"));
        list.Subcommands.Add(MakeBootstrap(access, "found", "Another name for bootstrap"));
        return list;
    }

    public static void Confirm<T>(NodeCall call, T json, string text)
    {
        if (call.Json)
        {
            call.WriteJson(json);
        }
        else
        {
            call.WriteLine(text);
        }
    }

    private static Command MakeRewind(NodeAccess access)
    {
        var name = new Argument<string>("name") { Description = "The schedule, or the lease of lock --once-per" };
        return access.Serve(new Command("rewind", "Continue a schedule that a wrong clock has moved into the future") { name }, async (call, cancellationToken) =>
        {
            var reply = await call.Node.PostAsync<RewindReply>("/api/leases/rewind", new RevokeRequest(call.Get(name)), cancellationToken);
            Confirm(call, reply, $"'{DisplayFormat.Line(call.Get(name))}' had run until {reply.From:u}, and continues from {reply.To:u}.");
            return ExitCode.Ok;
        });
    }

    private static Command MakeBootstrap(NodeAccess access, string name, string description) => access.Serve(new Command(name, description) { Yes() }, async (call, cancellationToken) =>
    {
        await call.Node.PostAsync<JsonElement>("/api/leases/found", null, cancellationToken);
        Confirm(call, new { founded = true }, "The node has founded a new group of voters. Other members are added to it as they connect.");
        return ExitCode.Ok;
    });

    /// <summary>A script for emergencies can pass the option that <c>iggy take-over</c> needs to all its commands.</summary>
    private static Option<bool> Yes() => new("--yes", "-y") { Description = "Has no effect: this command asks for no confirmation" };

    private static void Print(NodeCall call, LeasesReply reply)
    {
        if (reply.Leases.Count > 0)
        {
            var table = new TextTable(new("LEASE"), new("HOLDER"), new("FENCE"), new("WAITING"));
            foreach (var lease in reply.Leases)
            {
                table.Add((DisplayFormat.Line(lease.Name), null), (lease.Holder, null), (lease.Fence.ToString(CultureInfo.InvariantCulture), null), (string.Join(", ", lease.Waiting), null));
            }

            table.Print(call.Output);
        }

        if (reply.Voters.Count == 0)
        {
            call.WriteLine(reply.Problem is { } problem ? $"Leases are not available: {DisplayFormat.Line(problem)}." : "No node has used a lease yet.");
            return;
        }

        var none = reply.Leases.Count == 0 ? "No lease is held. " : "";
        var leader = reply.Leader is null ? "" : $"; {reply.Leader} leads";
        call.WriteLine($"{none}Voters: {string.Join(", ", reply.Voters)}{leader}.");
        if (reply.Advice is { } advice)
        {
            call.WriteLine($"{DisplayFormat.Line(advice)}.");
        }
    }
}
