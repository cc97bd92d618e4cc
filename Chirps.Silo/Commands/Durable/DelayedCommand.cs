using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Mesh;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Lists delayed and recurring messages, and cancels a delayed one.</summary>
internal static class DelayedCommand
{
    public static Command Make(NodeAccess access) => new("delayed", "List or cancel delayed messages, and list recurring ones")
    {
        MakeList(access),
        MakeCancel(access),
        MakeRecurring(access),
    };

    private static Command MakeList(NodeAccess access)
    {
        var channel = new Argument<string?>("channel") { Description = "Only those for this channel", Arity = ArgumentArity.ZeroOrOne };
        var count = StreamOptions.Count("messages");
        return access.Serve(new Command("list", "List the waiting messages, the earliest first") { channel, count }, async (call, cancellationToken) =>
        {
            var ofChannel = call.Get(channel) is { } name ? $"&channel={Uri.EscapeDataString(name)}" : "";
            await call.WriteAsync<DelayedListReply>($"/api/delayed?limit={call.Get(count) ?? 100}{ofChannel}", PrintDelayed, cancellationToken);
            return ExitCode.Ok;
        });
    }

    private static Command MakeCancel(NodeAccess access)
    {
        var id = new Argument<string>("id") { Description = "The message, as chirps delayed list shows it" };
        return access.Serve(new Command("cancel", "Cancel a waiting message") { id }, async (call, cancellationToken) =>
        {
            var reply = await call.Node.PostAsync<DelayedReply>($"/api/delayed/cancel?id={Uri.EscapeDataString(call.Get(id))}", null, cancellationToken);
            var caveat = reply.DueAt <= DateTimeOffset.UtcNow ? " That time has passed, so it may still be published." : "";
            call.WriteResult(reply, $"Canceled the message for {reply.DueAt:u}.{caveat}");
            return ExitCode.Ok;
        });
    }

    private static Command MakeRecurring(NodeAccess access) => access.Serve(new Command("recurring", "List the recurring messages"), async (call, cancellationToken) =>
    {
        await call.WriteAsync<RecurringListReply>("/api/recurring", PrintRecurring, cancellationToken);
        return ExitCode.Ok;
    });

    private static void PrintDelayed(NodeCall call, DelayedListReply reply)
    {
        if (reply.Messages.Count == 0)
        {
            call.WriteLine("No delayed message waits.");
            return;
        }

        var table = new TextTable(new("ID"), new("DUE"), new("CHANNEL"), new("KEY"));
        foreach (var message in reply.Messages)
        {
            table.Add($"{message.Id}", TimeOf(message.DueAt), message.Channel, message.Key ?? "-");
        }

        table.Print(call.Output);
        if (reply.HasMore)
        {
            call.WriteLine("More are waiting. --count shows more.");
        }
    }

    private static void PrintRecurring(NodeCall call, RecurringListReply reply)
    {
        if (reply.Messages.Count == 0)
        {
            call.WriteLine("No node has registered a recurring message.");
            return;
        }

        var table = new TextTable(new("NAME"), new("LAST"), new("NEXT"), new("CRON"));
        foreach (var message in reply.Messages)
        {
            table.Add(message.Name, message.LastDueAt is { } last ? $"{last:u}" : "never", TimeOf(message.Next), message.Schedule);
        }

        table.Print(call.Output);
    }

    private static string TimeOf(DateTimeOffset dueAt)
    {
        var overdue = DateTimeOffset.UtcNow - dueAt;
        return overdue > TimeSpan.FromSeconds(5) ? $"{dueAt:u} ({DisplayFormat.Age(overdue)} overdue)" : $"{dueAt:u}";
    }
}
