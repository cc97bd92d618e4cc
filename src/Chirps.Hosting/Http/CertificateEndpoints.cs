using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;

namespace Chirps.Hosting.Http;

/// <summary>Invitations and revocations: <c>/api/certificates</c>. Only nodes that sign certificates support them.</summary>
internal static class CertificateEndpoints
{
    public static void MapCertificates(this IEndpointRouteBuilder api)
    {
        api.MapPost("/certificates/invite", static (InviteRequest request, MeshNode node) => SignAsync(() => Task.FromResult(request.Answer(node))));
        api.MapPost("/certificates/revoke", static (RevokeRequest request, Mesh mesh, CancellationToken cancellationToken) => SignAsync(async () =>
        {
            var result = await (request.Node is { } name ? mesh.RevokeNodeAsync(MemberId.Parse(name), cancellationToken) : mesh.RevokeInvitationAsync(request.Invitation!, cancellationToken));
            return new RevokeReply(request.Node, request.Invitation, result.IsDone, result.Confirmed, result.Problems, result.IsUnknownNode);
        }));
    }

    private static async Task<IResult> SignAsync<T>(Func<Task<T>> work)
    {
        try
        {
            return Results.Ok(await work());
        }
        catch (AuthorityException exception)
        {
            return Results.Conflict(new { error = exception.Message });
        }
    }
}

/// <summary>The body of <c>/api/certificates/invite</c>.</summary>
/// <param name="Names">The node names that the invitation allows. Can contain the wildcards <c>*</c> and <c>?</c>.</param>
/// <param name="Seconds">How long it is valid; <see langword="null"/> until it is revoked.</param>
/// <param name="Count">The maximum number of certificates. By default, one for each name; no limit if a name is a pattern or the invitation is valid until it is revoked.</param>
/// <param name="Addresses">The addresses that new nodes contact; by default, the address of this node.</param>
internal sealed record InviteRequest(IReadOnlyList<string> Names, long? Seconds = null, int? Count = null, IReadOnlyList<string>? Addresses = null) : ICheckedRequest
{
    /// <summary>The maximum validity: ten years.</summary>
    public const long SecondsMax = 3650L * 24 * 3600;

    public string? Problem()
    {
        if (Names is not { Count: > 0 and <= Invitation.NamesMax })
        {
            return $"names: must have 1 to {Invitation.NamesMax} entries";
        }

        if (Names.FirstOrDefault(static name => name is null || !Invitation.IsName(name)) is { } wrong)
        {
            return $"names: '{wrong}' is not a name or pattern: use 1 to 63 characters from A-Z a-z 0-9 . _ - * ?";
        }

        if (Seconds is < 1 or > SecondsMax)
        {
            return $"seconds: must be 1 to {SecondsMax}";
        }

        if (Count is < 1 or > Invitation.CountMax)
        {
            return $"count: must be 1 to {Invitation.CountMax}";
        }

        return Addresses?.FirstOrDefault(static address => !Endpoints.IsSeed(address ?? "")) is { } address ? $"addresses: '{address}' is not host:port" : null;
    }

    public InviteReply Answer(MeshNode node)
    {
        TimeSpan? lifetime = Seconds is { } seconds ? TimeSpan.FromSeconds(seconds) : null;
        var isOpen = lifetime is null || Names.Any(static name => name.AsSpan().ContainsAny('*', '?'));
        var count = Count ?? (isOpen ? null : Names.Count);
        var (line, id) = node.Certificates.Invite(Names, lifetime, count, Addresses ?? []);
        return new InviteReply(line, id, count);
    }
}

/// <summary>The response of <c>/api/certificates/invite</c>.</summary>
/// <param name="Invitation">The invitation for new nodes. Keep it secret.</param>
/// <param name="Id">Identifies the invitation in the log and for revoking it.</param>
/// <param name="Count">The maximum number of certificates.</param>
internal sealed record InviteReply(string Invitation, string Id, int? Count);

/// <summary>The body of <c>/api/certificates/revoke</c>.</summary>
/// <param name="Node">The node whose current certificates are revoked. Alternative to <paramref name="Invitation"/>.</param>
/// <param name="Invitation">The id of the invitation to revoke.</param>
internal sealed record RevokeRequest(string? Node = null, string? Invitation = null) : ICheckedRequest
{
    public string? Problem()
    {
        if ((Node is null) == (Invitation is null))
        {
            return "either node or invitation is required";
        }

        if (Node is not null && !MemberId.TryParse(Node, out _))
        {
            return $"node: '{Node}' is not a valid name";
        }

        return Invitation is not null && !InvitationId.IsWellFormed(Invitation) ? "invitation: must be the id that 'chirps certs invite' has printed" : null;
    }
}

/// <summary>The response of <c>/api/certificates/revoke</c>.</summary>
/// <param name="Node">As in the request.</param>
/// <param name="Invitation">The same.</param>
/// <param name="IsDone">See <see cref="RevokeResult"/>.</param>
/// <param name="Confirmed">The same.</param>
/// <param name="Problems">The same.</param>
/// <param name="IsUnknownNode">The same. Nodes before 0.5 omit it.</param>
internal sealed record RevokeReply(string? Node, string? Invitation, bool IsDone, IReadOnlyList<string> Confirmed, IReadOnlyList<RevokeProblem> Problems, bool IsUnknownNode = false);
