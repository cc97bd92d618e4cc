using System.CommandLine;
using System.Globalization;
using Chirps.Hosting.Http;
using Chirps.Iggy.Backend;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Mesh;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Lists, shows, resends and discards the waiting dead letters.</summary>
internal sealed class DeadCommand
{
    private readonly Argument<string?> _channel = new("channel") { Description = "The channel or topic whose messages have failed" };
    private readonly Argument<string[]> _ids = new("id") { Description = "The dead letters, as chirps dead list shows them", Arity = ArgumentArity.ZeroOrMore };
    private readonly Option<string?> _reader = new("--reader") { Description = "Only those of this group or reader", HelpName = "name" };
    private readonly Option<string?> _key = new("--key") { Description = "Only those with this ordering key", HelpName = "key" };
    private readonly Option<string?> _error = new("--error") { Description = "Only those whose exception contains this text", HelpName = "text" };
    private readonly Option<bool> _all = new("--all") { Description = "All that wait in the channel" };
    private readonly Option<int?> _count = StreamOptions.Count("dead letters");

    public static Command Make(NodeAccess access) => new("dead", "List, show, resend or discard dead letters")
    {
        new DeadCommand().MakeList(access),
        new DeadCommand().MakeShow(access),
        new DeadCommand().MakeResend(access),
        new DeadCommand().MakeDiscard(access),
    };

    private static void PrintChannels(NodeCall call, DeadChannelsReply reply)
    {
        if (reply.Channels.Count == 0)
        {
            call.WriteLine("No dead letter waits.");
            return;
        }

        var table = new TextTable(new("CHANNEL"), new("WAITING", IsNumber: true), new("OLDEST", IsNumber: true));
        foreach (var channel in reply.Channels)
        {
            table.Add(channel.Channel, DisplayFormat.Count(channel.Waiting), AgeOf(channel.OldestStoredAt));
        }

        table.Print(call.Output);
    }

    private static void PrintLetters(NodeCall call, DeadLettersReply reply)
    {
        if (reply.Letters.Count == 0)
        {
            call.WriteLine("No such dead letter waits.");
            return;
        }

        var table = new TextTable(new("ID"), new("AGE", IsNumber: true), new("READER"), new("KEY"), new("ATTEMPTS", IsNumber: true), new("ERROR"));
        foreach (var letter in reply.Letters)
        {
            table.Add($"{letter.Id}", AgeOf(letter.StoredAt), letter.Reader, letter.Key ?? "-", AttemptsOf(letter) ?? "-", letter.Error ?? letter.Reason ?? "-");
        }

        table.Print(call.Output);
        if (reply.HasMore)
        {
            call.WriteLine("More are waiting. --count shows more.");
        }
    }

    private static void PrintLetter(NodeCall call, DeadLetterReply letter)
    {
        var content = letter.Content!;
        (string Name, string? Value)[] facts =
        [
            ("id", $"{letter.Id}"), ("message", $"{letter.MessageId}"), ("time", $"{letter.StoredAt:u}"), ("reader", letter.Reader), ("node", letter.Node),
            ("key", letter.Key), ("attempts", AttemptsOf(letter)), ("reason", letter.Reason),
            .. content.Headers.Select(static header => ("header", (string?)$"{header.Key}={header.Value}")),
        ];
        foreach (var (name, value) in facts.Where(static fact => fact.Value is not null))
        {
            call.WriteLine($"{name,-10}{DisplayFormat.Line(value!)}");
        }

        MessageOutput.WriteText(call.Output, $"{"content",-10}", content.Base64, "");
        if ((content.StackTrace ?? letter.Error) is { } exception)
        {
            call.WriteLine("");
            Array.ForEach(exception.ReplaceLineEndings("\n").Split('\n'), line => call.WriteLine(DisplayFormat.Line(line)));
        }
    }

    private static string AgeOf(DateTimeOffset storedAt) => DisplayFormat.Age(DateTimeOffset.UtcNow - storedAt);

    private static string? AttemptsOf(DeadLetterReply letter) => letter.Attempts?.ToString(CultureInfo.InvariantCulture);

    private static string Parameter(string name, object? value) => value is null ? "" : $"&{name}={Uri.EscapeDataString($"{value}")}";

    private Command MakeList(NodeAccess access)
    {
        _channel.Arity = ArgumentArity.ZeroOrOne;
        var command = new Command("list", "List the waiting dead letters of a channel, or count those of all channels") { _channel, _reader, _key, _error, _count };
        return access.Serve(command, async (call, cancellationToken) =>
        {
            var query = Conditions(call) + Parameter("limit", call.Get(_count));
            if (call.Get(_channel) is not null)
            {
                await call.WriteAsync<DeadLettersReply>(Path(call, "letters") + query, PrintLetters, cancellationToken);
                return ExitCode.Ok;
            }

            var path = query.Length == 0 ? "/api/dead" : throw new CommandException(ExitCode.Usage, "specify the channel");
            await call.WriteAsync<DeadChannelsReply>(path, PrintChannels, cancellationToken);
            return ExitCode.Ok;
        });
    }

    private Command MakeShow(NodeAccess access)
    {
        var id = new Argument<string>("id") { Description = "The dead letter, as chirps dead list shows it" };
        return access.Serve(new Command("show", "Show a dead letter with its content and stack trace") { _channel, id }, async (call, cancellationToken) =>
        {
            await call.WriteAsync<DeadLetterReply>(Path(call, "letter") + Parameter("id", call.Get(id)), PrintLetter, cancellationToken);
            return ExitCode.Ok;
        });
    }

    private Command MakeResend(NodeAccess access) => access.Serve(
        new Command("resend", "Send dead letters again, to the reader that gave them up") { _channel, _ids, _reader, _key, _error, _all, _count },
        (call, cancellationToken) => SettleAsync(call, "resend", "Resent", call.Get(_count), cancellationToken));

    private Command MakeDiscard(NodeAccess access)
    {
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation" };
        var command = new Command("discard", "Take dead letters off the list, without sending them again") { _channel, _ids, _reader, _key, _error, _all, _count, yes };
        return access.Serve(command, async (call, cancellationToken) =>
        {
            var limit = call.Get(_count);
            if (!call.Get(yes) && call.Get(_ids).Length == 0)
            {
                CheckSelection(call);
                var listed = await call.Node.GetAsync<DeadLettersReply>(Path(call, "letters") + Conditions(call), cancellationToken);
                var isKnown = !listed.HasMore || limit <= listed.Letters.Count;
                var count = Math.Min(listed.Letters.Count, limit ?? int.MaxValue);
                if (count == 0)
                {
                    call.WriteResult(new SettledReply(0), "Discarded 0 dead letters.");
                    return ExitCode.Ok;
                }

                await call.ConfirmAsync($"This discards {(isKnown ? "" : "more than ")}{DisplayFormat.Count(count, "dead letter")}.", cancellationToken);

                if (isKnown)
                {
                    // Letters that arrive during the question stay.
                    limit = count;
                }
            }

            return await SettleAsync(call, "discard", "Discarded", limit, cancellationToken);
        });
    }

    private async Task<int> SettleAsync(NodeCall call, string action, string done, int? limit, CancellationToken cancellationToken)
    {
        CheckSelection(call);
        var ids = call.Get(_ids).Distinct().ToArray();
        var selection = string.Concat(ids.Select(static id => Parameter("id", id))) + Conditions(call) + Parameter("all", call.Get(_all));
        var reply = await call.Node.PostAsync<SettledReply>(Path(call, action) + selection + Parameter("limit", limit), null, cancellationToken);
        var isComplete = reply.Letters >= Math.Min(ids.Length, limit ?? int.MaxValue);
        call.WriteResult(reply, $"{done} {DisplayFormat.Count(reply.Letters, "dead letter")}.{(isComplete ? "" : " The other ids are not among those that wait.")}");
        return isComplete ? ExitCode.Ok : ExitCode.Negative;
    }

    private void CheckSelection(NodeCall call)
    {
        var isSelected = call.Get(_ids).Length > 0 || Conditions(call).Length > 0;
        if (isSelected == call.Get(_all))
        {
            throw new CommandException(ExitCode.Usage, "give either --all, or a selection: ids, --reader, --key or --error");
        }
    }

    private string Conditions(NodeCall call) => Parameter("reader", call.Get(_reader)) + Parameter("key", call.Get(_key)) + Parameter("error", call.Get(_error));

    private string Path(NodeCall call, string action)
    {
        var name = call.Get(_channel)!;
        return $"/api/dead/{action}?channel={Uri.EscapeDataString(DurableChannels.HasDeadLetters(name) ? name : name + DurableChannels.DeadLetterSuffix)}";
    }
}
