using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Iggy;

/// <summary>Changes which node hosts the embedded server.</summary>
internal static class HostCommands
{
    public static Command MakeMove(NodeAccess access)
    {
        var target = new Argument<string>("target") { Description = "The name of the next host" };
        return access.Serve(new Command("move", "Move the durable messages from the node that hosts them to another one") { target }, async (call, cancellationToken) =>
        {
            var moved = await call.Node.PostAsync<StoreMovedReply>($"/api/store/move?to={Uri.EscapeDataString(call.Get(target))}", null, cancellationToken);
            call.WriteResult(moved, DisplayFormat.Line($"{moved.Host} hosts the durable messages. The former host no longer needs its copy in {moved.FormerDirectory}."));
            return ExitCode.Ok;
        });
    }

    public static Command MakeTakeOver(NodeAccess access)
    {
        var yes = new Option<bool>("--yes", "-y") { Description = "Skip the confirmation" };
        return access.Serve(new Command("take-over", "Give up a lost host of durable messages, and continue on this node") { yes }, async (call, cancellationToken) =>
        {
            if (!call.Get(yes))
            {
                await call.ConfirmAsync("The mesh continues without the messages of the lost host, unless you have restored a backup on this node.", cancellationToken);
            }

            await call.Node.PostAsync<object?>("/api/store/take-over", null, cancellationToken);
            if (!call.Json)
            {
                call.WriteLine("This node hosts the durable messages.");
            }

            return ExitCode.Ok;
        });
    }
}
