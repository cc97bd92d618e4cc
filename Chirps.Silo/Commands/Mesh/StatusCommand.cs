using System.CommandLine;
using System.Net;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Shows whether the node is ready, which checks fail, and the members. The exit code is enough for health checks, and needs no token.</summary>
internal static class StatusCommand
{
    public static Command Make(NodeAccess access) => access.Serve(new Command(
        "status",
        "Show whether the node is ready, which checks fail, and the members, worst first"), async (call, cancellationToken) =>
    {
        var (isReady, checks) = await call.Node.ReadinessAsync(cancellationToken);
        var members = await MembersAsync(call, cancellationToken);
        if (call.Json)
        {
            call.WriteJson(new NodeStatus(isReady, checks, members?.Node, members is null ? null : [.. MembersCommand.WorstFirst(members.Members)]));
            return isReady ? ExitCode.Ok : ExitCode.Negative;
        }

        var lines = checks
            .Where(static check => !check.IsGood || check.Text != "ok")
            .OrderBy(static check => check.IsGood)
            .Select(static check => new HealthCheck(check.Name, check.IsGood, check.Text).Line);
        var told = string.Join("; ", lines);
        var (state, color, link) = isReady ? ("Ready", "green", ", but") : ("Not ready", "red", ".");
        Terminal.WriteLine(call.Output, "", state, color, told.Length == 0 ? "." : $"{link} {told}.");
        if (members is not null)
        {
            MembersCommand.Print(call.Output, members);
        }

        return isReady ? ExitCode.Ok : ExitCode.Negative;
    });

    /// <returns><see langword="null"/> if the node requires a token for its members, or still waits for its certificate.</returns>
    private static async Task<MembersReply?> MembersAsync(NodeCall call, CancellationToken cancellationToken)
    {
        try
        {
            return await call.Node.MembersAsync(cancellationToken);
        }
        catch (CommandException exception) when (exception.ExitCode == ExitCode.Refused || exception.Status == HttpStatusCode.ServiceUnavailable)
        {
            if (exception.ExitCode == ExitCode.Refused && call.Node.HasToken)
            {
                call.Error.Warn($"the members are not shown: {exception.Message}");
            }

            return null;
        }
    }
}

/// <summary>The output of <c>status --json</c>.</summary>
internal sealed record NodeStatus(bool Ready, IReadOnlyList<ReadyCheck> Checks, NodeId? Node, IReadOnlyList<MemberRow>? Members);
