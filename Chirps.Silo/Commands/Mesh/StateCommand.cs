using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Reads the key-values of all members, and changes those of the node.</summary>
internal static class StateCommand
{
    public static Command Make(NodeAccess access) => new("state", "List, read and write the key-values that nodes share")
    {
        List(access), Get(access), Set(access), Delete(access), Watch(access),
    };

    private static Command List(NodeAccess access)
    {
        var of = new Option<string?>("--of") { Description = "Show only the key-values of this member", HelpName = "member" };
        return access.Serve(new Command("list", "List the key-values of all members") { of }, async (call, cancellationToken) =>
        {
            var all = await All(call, cancellationToken);
            if (call.Get(of) is { } unknown
                && !all.ContainsKey(unknown)
                && !(await call.Node.MembersAsync(cancellationToken)).Members.Any(member => member.Id.Value == unknown))
            {
                throw new CommandException(ExitCode.Negative, $"there is no member '{unknown}'; see: chirps members");
            }

            var wanted = all.Where(one => call.Get(of) is not { } owner || one.Key == owner).OrderBy(one => one.Key, StringComparer.Ordinal)
                .SelectMany(one => one.Value.Select(entry => new OwnedState(one.Key, entry.Key, entry.Text, entry.Value, entry.Version))).ToList();
            if (call.Json)
            {
                wanted.ForEach(call.WriteJson);
                return ExitCode.Ok;
            }

            var table = new TextTable(new("MEMBER"), new("KEY"), new("VALUE"), new("VERSION", IsNumber: true));
            foreach (var entry in wanted)
            {
                table.Add(entry.Owner, entry.Key, DisplayFormat.Line(entry.Text, Convert.ToBase64String(entry.Value.Span)), entry.Version.ToString(CultureInfo.InvariantCulture));
            }

            table.Print(call.Output);
            return ExitCode.Ok;
        });
    }

    private static Command Get(NodeAccess access)
    {
        var key = new Argument<string>("key") { Description = "The key" };
        var of = new Option<string?>("--of") { Description = "The member that owns the key (default: the node)", HelpName = "member" };
        return access.Serve(new Command("get", "Print the value of one key") { key, of }, async (call, cancellationToken) =>
        {
            var owner = call.Get(of) ?? (await call.Node.MembersAsync(cancellationToken)).Node.Value;
            var entry = (await All(call, cancellationToken)).GetValueOrDefault(owner)?.FirstOrDefault(one => one.Key == call.Get(key))
                ?? throw new CommandException(ExitCode.Negative, $"{owner} has no key '{call.Get(key)}'; see: chirps state list");
            if (call.Json)
            {
                call.WriteJson(new OwnedState(owner, entry.Key, entry.Text, entry.Value, entry.Version));
            }
            else
            {
                // Unchanged for programs. Without control characters on a terminal, which could interpret them.
                var text = entry.Text ?? Convert.ToBase64String(entry.Value.Span);
                call.WriteLine(Console.IsOutputRedirected ? text : DisplayFormat.Line(text));
            }

            return ExitCode.Ok;
        });
    }

    private static Command Set(NodeAccess access)
    {
        var key = new Argument<string>("key") { Description = "The key" };
        var value = new Argument<string>("value") { Description = "Its value" };
        var lifetime = new DurationOption("--ttl", "Delete it after this time: 30s, 5m, 1h") { Least = TimeSpan.FromTicks(1) };
        return access.Serve(new Command("set", "Write a key-value of the node") { key, value, lifetime }, async (call, cancellationToken) =>
        {
            var written = await call.Node.PostAsync<StateWritten>(
                "/api/state",
                new { key = call.Get(key), text = call.Get(value), timeToLiveSeconds = call.Get(lifetime)?.TotalSeconds },
                cancellationToken);
            var expiry = call.Get(lifetime) is { } time ? $". It expires in {DurationText.InWords(time)}" : "";
            return Report(call, call.Get(key), $"written; the other nodes will receive it{expiry}", written);
        });
    }

    private static Command Delete(NodeAccess access)
    {
        var key = new Argument<string>("key") { Description = "The key" };
        return access.Serve(new Command("delete", "Delete a key-value of the node") { key }, async (call, cancellationToken) =>
        {
            var written = await call.Node.DeleteAsync<StateWritten>($"/api/state?key={Uri.EscapeDataString(call.Get(key))}", cancellationToken);
            if (written.Outcome == StateOutcome.Unchanged && !call.Json)
            {
                throw new CommandException(ExitCode.Negative, $"the node has no key '{call.Get(key)}'");
            }

            var code = Report(call, call.Get(key), "deleted; the other nodes will delete it too", written);
            return written.Outcome == StateOutcome.Unchanged ? ExitCode.Negative : code;
        });
    }

    private static Command Watch(NodeAccess access)
    {
        var prefix = new Argument<string?>("prefix") { Description = "Show only keys with this prefix", Arity = ArgumentArity.ZeroOrOne };
        var count = StreamOptions.Count("changes");
        return access.Serve(new Command("watch", "Show changes of key-values as they happen, until Ctrl-C") { prefix, count }, (call, cancellationToken) =>
            StreamOptions.RunAsync(
                call,
                $"/api/state/events?prefix={Uri.EscapeDataString(call.Get(prefix) ?? "")}",
                call.Get(count),
                begin: () => call.Error.WriteLine("watching key-values; press Ctrl-C to stop"),
                take: data =>
                {
                    Print(call, data.Fields);
                    return Task.CompletedTask;
                },
                cancellationToken));
    }

    private static void Print(NodeCall call, JsonElement data)
    {
        if (call.Json)
        {
            call.WriteRaw(data);
            return;
        }

        var change = data.Deserialize<StateChangeReply>(NodeClient.Json)!;
        if (change.MissedBefore)
        {
            call.Error.WriteLine("some changes are missing here: too many came at once");
        }

        var what = change.Kind switch
        {
            StateEventKind.Set => $"{DisplayFormat.Line(change.Key)} = {DisplayFormat.Line(change.Text, Convert.ToBase64String(change.Value.Span))}",
            StateEventKind.Deleted => $"{DisplayFormat.Line(change.Key)} deleted",
            _ => "all keys are replaced",
        };
        call.WriteLine($"{DisplayFormat.Clock(change.At)}  {change.Owner.Value,-16}  {what}");
    }

    private static int Report(NodeCall call, string key, string done, StateWritten written)
    {
        if (call.Json)
        {
            call.WriteJson(new { key, outcome = written.Outcome });
        }
        else
        {
            var what = written.Outcome switch
            {
                StateOutcome.Written => done,
                StateOutcome.Unchanged => "unchanged: it already has this value",
                _ => "refused: the node's key-values would exceed Chirps:State:NodeBytesMax",
            };
            call.WriteLine($"{DisplayFormat.Line(key)}: {what}.");
        }

        return written.Outcome == StateOutcome.OverQuota ? ExitCode.Negative : ExitCode.Ok;
    }

    private static Task<Dictionary<string, List<StateReply>>> All(NodeCall call, CancellationToken cancellationToken)
        => call.Node.GetAsync<Dictionary<string, List<StateReply>>>("/state", cancellationToken);
}

/// <summary>One key-value in the output of <c>state list --json</c> and <c>state get --json</c>.</summary>
internal sealed record OwnedState(string Owner, string Key, string? Text, ReadOnlyMemory<byte> Value, ulong Version);
