using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Node.Credentials;
using Chirps.Silo.Commands.Client;

namespace Chirps.Silo.Commands.Certs;

/// <summary>Revokes the certificates of a node, or an invitation.</summary>
internal static class RevokeCommand
{
    public static Command Make(NodeAccess access, Option<string> directory)
    {
        var node = new Argument<string?>("node") { Description = "The node whose current certificates are revoked", Arity = ArgumentArity.ZeroOrOne };
        var invitation = new Option<string?>("--invitation") { Description = "The id of an invitation to revoke", HelpName = "id" };
        var command = new Command("revoke", "Revoke a node's certificates, or an invitation, in the whole mesh") { node, invitation };
        command.Validators.Add(result =>
        {
            if ((result.GetResult(node)?.Tokens.Count > 0) == (result.GetResult(invitation) is { Implicit: false }))
            {
                result.AddError("Specify either a node or --invitation.");
            }
            else if (result.GetResult(directory) is { Implicit: false })
            {
                result.AddError("--directory is not supported here: a running node revokes the certificates. Give its HTTP address with --node.");
            }
        });
        return access.Serve(command, async (call, cancellationToken) =>
        {
            var request = new RevokeRequest(call.Get(node), call.Get(invitation));
            if (request.Problem() is { } problem)
            {
                throw new CommandException(ExitCode.Usage, problem);
            }

            var reply = await call.Node.PostAsync<RevokeReply>("/api/certificates/revoke", request, cancellationToken);
            if (call.Json)
            {
                call.WriteJson(reply);
            }
            else
            {
                foreach (var (member, reason) in reply.Problems)
                {
                    call.WriteLine($"{member}: {reason}.");
                }

                call.WriteLine(reply.Node is { } revoked ? OfNode(revoked, reply) : OfInvitation(reply));
            }

            if (reply.IsUnknownNode)
            {
                await call.Error.WriteLineAsync(
                    $"chirps: warning: this node knows no member named '{reply.Node}', and remembers none. The name is revoked anyway; check its spelling with 'chirps members'.",
                    CancellationToken.None);
            }

            if (request.Invitation is { } id && !InvitationId.HasCheckDigit(id))
            {
                call.Error.Warn($"the id {id} is mistyped, unless a version before 0.5 created the invitation. Compare it with the one that 'chirps certs invite' has printed");
            }

            return reply.IsDone ? ExitCode.Ok : ExitCode.Negative;
        });
    }

    private static string OfNode(string revoked, RevokeReply reply)
    {
        var refused = $"the current certificates of '{revoked}'";
        if (reply.Confirmed.Count == 0 && reply.Problems.Count > 0)
        {
            return $"Only this node refuses {refused}: no other member has confirmed it. Send the command to a node that reaches the others; 'chirps members' shows whom a node reaches.";
        }

        var result = reply switch
        {
            { Confirmed.Count: 0 } => $"This node refuses {refused}. It knows no other member.",
            { IsDone: true } => $"All members refuse {refused} and disconnect it. Confirmed by {string.Join(", ", reply.Confirmed)}.",
            _ => $"Not all members have confirmed that they refuse {refused}. Confirmed by {string.Join(", ", reply.Confirmed)}.",
        };
        return $"{result} If it still has an invitation for other names, revoke that too. "
            + $"If it has the password of an Iggy server, change that. To readmit '{revoked}': chirps certs invite --names {revoked}";
    }

    private static string OfInvitation(RevokeReply reply) => reply.IsDone
        ? $"Invitation {reply.Invitation} is revoked. Nodes that have joined with it remain members."
        : $"This node refuses invitation {reply.Invitation}. Not all other nodes that sign certificates have confirmed that they refuse it.";
}
