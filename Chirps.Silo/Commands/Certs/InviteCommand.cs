using System.CommandLine;
using Chirps.Engine.Membership;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Silo.Commands.Client;

namespace Chirps.Silo.Commands.Certs;

/// <summary>Creates invitations, with which new nodes get their certificates from the mesh.</summary>
internal static class InviteCommand
{
    private static readonly TimeSpan _defaultLifetime = TimeSpan.FromHours(1);

    public static Command Make(NodeAccess access, Option<string> directory)
    {
        var names = new Option<string[]>("--names") { Description = "Names of the new nodes, separated by commas; * and ? are wildcards", Required = true, HelpName = "names" };
        names.Validators.Add(result =>
        {
            foreach (var name in result.Tokens.SelectMany(static token => token.Value.Split(',')).Where(static name => !Invitation.IsName(name)))
            {
                result.AddError($"'{name}' is not a name or pattern: use 1 to 63 characters from A-Z a-z 0-9 . _ - * ?");
            }
        });
        var lifetime = new DurationOption("--for", "How long the invitation is valid (default: 1h)")
        {
            HelpName = "duration",
            Least = TimeSpan.FromSeconds(1),
            Most = TimeSpan.FromSeconds(InviteRequest.SecondsMax),
        };
        var always = new Option<bool>("--until-revoked") { Description = "Valid until revoked with: chirps certs revoke --invitation" };
        var count = new Option<int?>("--count") { Description = "Number of certificates it can issue (default: one per name; unlimited for patterns and with --until-revoked)" };
        var address = new Option<string[]>("--address")
        {
            Description = "host:port where new nodes request their certificates (default: the mesh address of the node that signs)",
            HelpName = "host:port",
            DefaultValueFactory = _ => [],
        };
        var cluster = new Option<string?>("--cluster") { Description = "With --directory: name of the cluster (default: chirps)" };
        var command = new Command("invite", "Create an invitation that lets new nodes get their certificates from the mesh") { names, lifetime, always, count, address, cluster };
        command.Validators.Add(result =>
        {
            // With --directory, the invitation is signed with the authority's key there, without a node.
            var isOffline = result.GetResult(directory) is { Implicit: false };
            if (result.GetResult(lifetime) is { Implicit: false } && result.GetValue(always))
            {
                result.AddError("Use either --for or --until-revoked.");
            }
            else if (isOffline && (result.GetValue(address) is not { Length: > 0 } || result.GetResult(count) is { Implicit: false }))
            {
                result.AddError("--directory requires --address and excludes --count, because only a node can count certificates.");
            }
            else if (!isOffline && result.GetResult(cluster) is { Implicit: false })
            {
                result.AddError("--cluster requires --directory.");
            }
        });
        return access.Serve(command, async (call, cancellationToken) =>
        {
            var wanted = call.Get(lifetime) ?? _defaultLifetime;
            TimeSpan? time = call.Get(always) ? null : wanted;
            var request = new InviteRequest(
                [.. call.Get(names)!.SelectMany(static text => text.Split(','))],
                (long?)time?.TotalSeconds,
                call.Get(count),
                call.Get(address) is { Length: > 0 } addresses ? addresses : null);
            if (request.Problem() is { } problem)
            {
                throw new CommandException(ExitCode.Usage, problem);
            }

            var reply = call.IsGiven(directory)
                ? Sign(call.Get(directory)!, call.Get(cluster) ?? "chirps", request, time)
                : await call.Node.PostAsync<InviteReply>("/api/certificates/invite", request, cancellationToken);
            if (call.Json)
            {
                call.WriteJson(reply);
                return ExitCode.Ok;
            }

            // Only the invitation goes to standard output, so that it can be redirected to a file.
            call.WriteLine(reply.Invitation);
            var validity = time is null ? "until it is revoked" : $"for {Quantities.Format(time.Value)}";
            var uses = reply.Count switch
            {
                null => "",
                1 => ", for 1 certificate",
                var most => $", for {most} certificates",
            };
            await call.Error.WriteLineAsync($"Keep it secret: it is valid {validity}{uses}. To revoke it: chirps certs revoke --invitation {reply.Id}", CancellationToken.None);
            return ExitCode.Ok;
        });
    }

    private static InviteReply Sign(string directory, string cluster, InviteRequest request, TimeSpan? lifetime)
    {
        if (!MemberId.TryParse(cluster, out _))
        {
            throw new CommandException(ExitCode.Usage, $"--cluster: '{cluster}' is not a valid name");
        }

        try
        {
            var authority = SigningAuthority.Load(Path.Combine(directory, "ca.key"), Path.Combine(directory, "ca.crt"));
            var (line, id) = InvitationLine.Create(authority, cluster, request.Names, lifetime, null, "", request.Addresses!, DateTimeOffset.UtcNow);
            return new InviteReply(line, id, null);
        }
        catch (AuthorityException refused)
        {
            throw new CommandException(CertsCommand.ExitRefused, refused.Message);
        }
    }
}
