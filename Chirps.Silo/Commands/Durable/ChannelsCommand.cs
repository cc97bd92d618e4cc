using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Chirps.Hosting.Http;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Mesh;
using Chirps.Silo.Commands.Shell;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Shows, empties and deletes durable channels, and shows the server that stores them.</summary>
internal static class ChannelsCommand
{
    public static Command Make(NodeAccess access)
    {
        var name = new Argument<string?>("channel") { Description = "Show only this channel, with its partitions", Arity = ArgumentArity.ZeroOrOne };
        var empty = new Option<bool>("--empty") { Description = "Delete all messages of the channel, after a confirmation" };
        var delete = new Option<bool>("--delete") { Description = "Delete the channel, after a confirmation" };
        var retain = new DurationOption("--retain", "Set how long the channel keeps its messages: 30d, 12h; 0s for no limit") { RefusesCapitalM = true };
        var partitions = new Option<int?>("--partitions") { Description = "Create the channel with this many partitions, or add the missing ones", HelpName = "n" };
        var force = new Option<bool>("--force") { Description = "Add partitions although messages of one key may be handled out of order" };
        var resend = new Option<bool>("--resend") { Description = "Resend each dead letter, once, to the consumer that failed to process it" };
        var limit = StreamOptions.Count("resent messages");
        var reader = new Option<string?>("--remove-reader") { Description = "Delete the progress of a group or reader that no longer runs", HelpName = "name" };
        var skip = new Option<string?>("--skip-damaged")
        {
            Description = "Give up the messages that an Iggy server cannot read at PARTITION:OFFSET, after a confirmation",
            HelpName = "place",
        };
        var accept = new Option<bool>("--accept-server") { Description = "Accept an Iggy server that was replaced by another version and has no messages of this mesh" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation" };
        var command = new Command("channels", "Show the durable channels, the server and the outbox")
        {
            name, retain, partitions, force, resend, limit, reader, skip, empty, delete, accept, yes, CopyCommand.Make(),
        };
        return access.Serve(command, async (call, cancellationToken) =>
        {
            Option[] byPrecedence = [accept, partitions, retain, resend, reader, skip, delete, empty];
            var actions = Array.FindAll(byPrecedence, call.IsGiven);
            foreach (var ignored in actions.Skip(1))
            {
                call.Error.Warn($"{ignored.Name} has no effect together with {actions[0].Name}");
            }

            var wanted = call.Get(name);
            if (call.Get(accept))
            {
                await call.Node.PostAsync<object?>("/api/channels/accept-server", null, cancellationToken);
                return ExitCode.Ok;
            }

            if (call.Get(partitions) is { } total)
            {
                await SetPartitionsAsync(call, wanted ?? throw new CommandException(ExitCode.Usage, "specify the channel"), total, call.Get(force), cancellationToken);
                return ExitCode.Ok;
            }

            if (call.Get(retain) is { } time)
            {
                await RetainAsync(call, wanted ?? throw new CommandException(ExitCode.Usage, "specify the channel"), time, cancellationToken);
                return ExitCode.Ok;
            }

            if (call.Get(resend))
            {
                var letters = Uri.EscapeDataString(wanted ?? throw new CommandException(ExitCode.Usage, "specify the channel of dead letters"));
                var count = call.Get(limit) is { } most ? $"&limit={most}" : "";
                var resent = await call.Node.PostAsync<ResendReply>($"/api/channels/resend?name={letters}{count}", null, cancellationToken);
                call.WriteResult(resent, $"Resent {DisplayFormat.Count(resent.Messages, "message")}.");
                return ExitCode.Ok;
            }

            if (call.Get(reader) is { } retired)
            {
                await RemoveReaderAsync(call, wanted ?? throw new CommandException(ExitCode.Usage, "specify the channel"), retired, cancellationToken);
                return ExitCode.Ok;
            }

            if (call.Get(skip) is { } place)
            {
                await SkipDamagedAsync(call, wanted ?? throw new CommandException(ExitCode.Usage, "specify the channel"), place, call.Get(yes), cancellationToken);
                return ExitCode.Ok;
            }

            if (call.Get(empty) || call.Get(delete))
            {
                if (call.IsGiven(limit))
                {
                    throw new CommandException(ExitCode.Usage, $"{actions[0].Name} deletes all messages, and cannot be limited with {limit.Name}");
                }

                await RemoveAsync(call, wanted, call.Get(delete), call.Get(yes), cancellationToken);
                return ExitCode.Ok;
            }

            await ShowAsync(call, wanted, cancellationToken);
            return ExitCode.Ok;
        });
    }

    private static async Task SetPartitionsAsync(NodeCall call, string channel, int count, bool isForced, CancellationToken cancellationToken)
    {
        var change = await call.Node.PostAsync<PartitionChange>($"/api/channels/partitions?name={Uri.EscapeDataString(channel)}&count={count}&force={isForced}", null, cancellationToken);
        if (change.Risk is { } risk)
        {
            call.Error.Warn($"messages of one key may be handled out of order: {risk}");
        }

        call.WriteResult(change, $"{DisplayFormat.Line(channel)} {(change.Before == 0 ? "was created with" : "has")} {DisplayFormat.Count(change.Partitions, "partition")}.");
    }

    private static async Task RetainAsync(NodeCall call, string channel, TimeSpan time, CancellationToken cancellationToken)
    {
        var reply = await call.Node.PostAsync<JsonElement>($"/api/channels/retain?name={Uri.EscapeDataString(channel)}&time={Uri.EscapeDataString(Quantities.Format(time))}", null, cancellationToken);
        foreach (var warning in reply.ValueKind == JsonValueKind.Undefined ? [] : call.Node.Read<RetainReply>(reply).Warnings)
        {
            call.Error.Warn(warning);
        }

        if (!call.Json)
        {
            var limit = time == TimeSpan.Zero ? "without a time limit" : $"for {DurationText.InWords(time)}";
            call.WriteLine($"{DisplayFormat.Line(channel)} keeps its messages {limit}.");
        }
    }

    private static async Task RemoveReaderAsync(NodeCall call, string channel, string reader, CancellationToken cancellationToken)
    {
        await call.Node.PostAsync<object?>($"/api/channels/remove-reader?name={Uri.EscapeDataString(channel)}&reader={Uri.EscapeDataString(reader)}", null, cancellationToken);
        if (!call.Json)
        {
            call.WriteLine($"Removed the reader {DisplayFormat.Line(reader)} from {DisplayFormat.Line(channel)}.");
        }
    }

    private static async Task SkipDamagedAsync(NodeCall call, string channel, string place, bool isConfirmed, CancellationToken cancellationToken)
    {
        if (place.Split(':') is not [var first, var second]
            || !int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
            || !ulong.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
        {
            throw new CommandException(ExitCode.Usage, "--skip-damaged takes the partition and the offset that the warning names, such as 2:1500");
        }

        var path = $"/api/channels/skip-damaged?name={Uri.EscapeDataString(channel)}&partition={partition}&offset={offset}";
        if (!isConfirmed)
        {
            var preview = await call.Node.GetAsync<DamagedMessages>(path, cancellationToken);
            await call.ConfirmAsync($"This gives up {Describe(preview)}", cancellationToken);
            path += $"&first={preview.First}&last={preview.Last}";
        }

        var skipped = await call.Node.PostAsync<DamagedMessages>(path, null, cancellationToken);
        call.WriteResult(skipped, $"Gave up {Describe(skipped)}");

        string Describe(DamagedMessages damaged)
            => $"{DisplayFormat.Count((long)(damaged.Last - damaged.First) + 1, "message")} of {DisplayFormat.Line(channel)}: "
                + $"offsets {damaged.First} to {damaged.Last} in partition {partition}. {damaged.Loss}";
    }

    private static async Task ShowAsync(NodeCall call, string? channel, CancellationToken cancellationToken)
    {
        JsonElement json;
        try
        {
            json = await call.Node.GetAsync<JsonElement>(channel is null ? "/api/channels" : $"/api/channels?name={Uri.EscapeDataString(channel)}", cancellationToken);
        }
        catch (CommandException refusal) when (!call.Json && refusal.Reply.ValueKind == JsonValueKind.Object && refusal.Reply.TryGetProperty("outbox", out _))
        {
            // The node knows its server and its outbox also while the server is away.
            PrintServer(call.Output, refusal.Reply.Deserialize<ChannelsReply>(NodeClient.Json)!);
            throw new CommandException(refusal.ExitCode, $"the channels cannot be shown: {refusal.Reply.GetProperty("error")}");
        }

        if (call.Json)
        {
            call.WriteRaw(json);
        }
        else
        {
            Print(call.Output, call.Node.Read<ChannelsReply>(json), byPartition: channel is not null);
        }
    }

    private static async Task RemoveAsync(NodeCall call, string? channel, bool isDeleted, bool isConfirmed, CancellationToken cancellationToken)
    {
        var path = channel is null ? throw new CommandException(ExitCode.Usage, "specify the channel") : $"/api/channels?name={Uri.EscapeDataString(channel)}";
        if (!isConfirmed)
        {
            if (Console.IsInputRedirected)
            {
                throw new CommandException(ExitCode.Usage, "nothing was deleted: add --yes to confirm without a terminal");
            }

            var known = await call.Node.GetAsync<ChannelsReply>(path, cancellationToken);
            call.Error.Write($"{DisplayFormat.Line(channel)} has {DisplayFormat.Count(known.Channels[0].Messages, "message")}. "
                + "This deletes them for all readers. Type the channel's name to confirm: ");
            if (await CommandInput.ReadLineAsync(cancellationToken) != channel)
            {
                throw new CommandException(ExitCode.Negative, "nothing was deleted");
            }
        }

        _ = isDeleted
            ? await call.Node.DeleteAsync<object?>(path, cancellationToken)
            : await call.Node.PostAsync<object?>($"/api/channels/empty?name={Uri.EscapeDataString(channel)}", null, cancellationToken);
    }

    private static void Print(TextWriter output, ChannelsReply answer, bool byPartition)
    {
        var table = new TextTable(
            new("CHANNEL"), new(byPartition ? "PARTITION" : "PARTITIONS", IsNumber: true), new("MESSAGES", IsNumber: true), new("SIZE", IsNumber: true), new("OFFSETS"));
        foreach (var channel in answer.Channels)
        {
            if (byPartition)
            {
                foreach (var one in channel.Partitions)
                {
                    table.Add(channel.Name, Number(one.Partition), DisplayFormat.Count(one.Messages), DisplayFormat.Bytes(one.SizeBytes),
                        one.Messages == 0 ? $"next {one.NextOffset}" : $"{one.FirstOffset} to {one.NextOffset - 1}");
                }
            }
            else
            {
                table.Add(channel.Name, Number(channel.Partitions.Count), DisplayFormat.Count(channel.Messages), DisplayFormat.Bytes(channel.SizeBytes), "-");
            }
        }

        var server = answer.Server;
        if (server is { Url: null, Problem: null })
        {
            output.WriteLine("No node of this mesh has used durable messages.");
            return;
        }

        table.Print(output);
        if (byPartition && answer.Channels[0].Retention is { } retention)
        {
            output.WriteLine($"Messages are kept for {DisplayFormat.Age(retention)}. That is the least time{(server.IsPostgres ? "" : ": the server deletes only whole segments")}.");
        }

        if (byPartition && answer.Channels[0].OldestStoredAt is { } oldest)
        {
            var age = DateTimeOffset.UtcNow - oldest;
            output.WriteLine($"The oldest message is {DisplayFormat.Age(age > TimeSpan.Zero ? age : TimeSpan.Zero)} old.");
        }

        PrintServer(output, answer);
        foreach (var channel in answer.Channels.Where(static channel => channel.KeepsExpired))
        {
            var name = DisplayFormat.Line(channel.Name);
            output.WriteLine(server.IsPostgres
                ? $"Warning: the database keeps expired messages of {name}. If the nodes cannot delete them, they log event 3303."
                : $"Warning: the server keeps expired segments of {name}. A stored offset holds them, which its log names, or its cleaner is off.");
        }

        if ((server.Problem ?? server.Caveat) is { } trouble)
        {
            output.WriteLine($"Warning: {trouble}.");
        }

        if (answer.Outbox.RefusedDirectory is { } directory)
        {
            output.WriteLine($"Warning: the server rejected {DisplayFormat.Count(answer.Outbox.Refused)} queued messages. They are kept on the node, in {DisplayFormat.Line(directory)}.");
        }
    }

    private static void PrintServer(TextWriter output, ChannelsReply answer)
    {
        var (server, outbox) = (answer.Server, answer.Outbox);
        var host = server.Host is null ? "" : $", hosted by {server.Host}";
        var state = server.Connected ? "connected" : "NOT connected";
        var (kind, space) = server.IsPostgres ? ("PostgreSQL", "cluster") : ("Server", "stream");
        output.WriteLine($"{kind} {server.Url ?? "unknown"}, {space} {server.Stream}{host}: {state}. "
            + $"Outbox: {DisplayFormat.Count(outbox.Messages)} of {DisplayFormat.Count(outbox.MessagesMax)} messages, {DisplayFormat.Bytes(outbox.Bytes)}.");
    }

    private static string Number(int number) => number.ToString(CultureInfo.InvariantCulture);
}
