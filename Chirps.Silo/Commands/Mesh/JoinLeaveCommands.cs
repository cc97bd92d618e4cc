using System.CommandLine;
using System.Text.Json;
using Chirps.Silo.Commands.Client;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Makes a node join a mesh through seeds, or leave it.</summary>
internal static class JoinLeaveCommands
{
    public static Command MakeJoin(NodeAccess access)
    {
        var seeds = new Argument<string[]>("seeds") { Description = "host:port of one or more members", Arity = new ArgumentArity(1, 100) };
        return access.Serve(new Command("join", "Join a mesh through the given members") { seeds }, async (call, cancellationToken) =>
        {
            await call.Node.PostAsync<JsonElement>("/api/join", new { seeds = call.Get(seeds) }, cancellationToken);
            if (call.Json)
            {
                call.WriteJson(new { seeds = call.Get(seeds), asked = true });
            }
            else
            {
                call.WriteLine($"The node contacts {string.Join(", ", call.Get(seeds))} until one answers. See: chirps members");
            }

            return ExitCode.Ok;
        });
    }

    public static Command MakeLeave(NodeAccess access)
        => access.Serve(new Command("leave", "Leave the mesh; the process keeps running"), async (call, cancellationToken) =>
        {
            var node = (await call.Node.MembersAsync(cancellationToken)).Node;
            await call.Node.PostAsync<JsonElement>("/api/leave", null, cancellationToken);
            if (call.Json)
            {
                call.WriteJson(new { node, left = true });
            }
            else
            {
                call.WriteLine($"{node} has left the mesh. Restart it to rejoin.");
            }

            return ExitCode.Ok;
        });
}
