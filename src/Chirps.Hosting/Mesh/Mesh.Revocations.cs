using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node.Credentials;

namespace Chirps.Hosting;

/// <content>
/// Revokes certificates and invitations. Revocations spread as key-values, which also reach members that are away now.
/// Each member is asked in addition, because only its answer proves that it has the revocation.
/// </content>
internal sealed partial class Mesh
{
    private const string RevocationsTopic = "chirps.revocations";

    /// <summary>How long a revoked node can delay its revocation.</summary>
    private static readonly TimeSpan _notifyTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Revokes the current certificates of a node.</summary>
    /// <exception cref="AuthorityException">This node cannot revoke them.</exception>
    public async Task<RevokeResult> RevokeNodeAsync(MemberId node, CancellationToken cancellationToken)
    {
        var revocation = _node.Certificates.SignRevocation(node);
        if (Present().Contains(node))
        {
            // Told while it is still connected: a node that has stored its revocation does not start with the revoked certificate again. From here on, the revocation cannot be canceled.
            (await _requests.AskAsync(node, RevocationsTopic, Encode(revocation), _notifyTimeout, CancellationToken.None).ConfigureAwait(false)).Dispose();
        }

        // A link is kept for longer than its member.
        var isKnown = _node.Membership.TryGet(node, out _) || _node.Link(node) is not null;
        var result = await RevokeAsync(revocation, member => member != node, cancellationToken).ConfigureAwait(false);
        return result with { IsUnknownNode = !isKnown };
    }

    /// <summary>Revokes an invitation. Only members that sign certificates have to confirm it.</summary>
    /// <exception cref="AuthorityException">This node cannot revoke it.</exception>
    public Task<RevokeResult> RevokeInvitationAsync(string id, CancellationToken cancellationToken) => RevokeAsync(_node.Certificates.SignRevocation(id), _node.Certificates.Signs, cancellationToken);

    private static byte[] Encode(Revocation revocation) => Encoding.UTF8.GetBytes(revocation.ToString());

    private async Task<RevokeResult> RevokeAsync(Revocation revocation, Func<MemberId, bool> concerns, CancellationToken cancellationToken)
    {
        await _node.Certificates.RevokeAsync(revocation).ConfigureAwait(false);
        var view = _node.Membership;
        var asked = view.Members.Where(member => member.Id != view.Self.Id && member.Status != MemberStatus.Left && concerns(member.Id) && !_node.Certificates.IsCutOff(member));
        var answers = await Task.WhenAll(asked.Select(async member =>
        {
            var problem = member.IsPresent
                ? await ChangeAsync(member.Id, RevocationsTopic, Encode(revocation), "its version is older than 0.3 and does not support revocations", cancellationToken).ConfigureAwait(false)
                : "it is dead, and learns of the revocation when it returns";
            return (Member: member.Id.ToString(), member.IsPresent, Problem: problem);
        })).ConfigureAwait(false);
        string[] confirmed = [.. answers.Where(static answer => answer.Problem is null).Select(static answer => answer.Member)];
        return new RevokeResult(
            answers.Length == 0 || (confirmed.Length > 0 && answers.All(static answer => answer.Problem is null || !answer.IsPresent)),
            confirmed,
            [.. answers.Where(static answer => answer.Problem is not null).Select(static answer => new RevokeProblem(answer.Member, answer.Problem!))]);
    }

    private void AnswerRevocations() => AnswerChanges(RevocationsTopic, request =>
    {
        var isInForce = Revocation.Parse([Encoding.UTF8.GetString(request.Body.Span)]).ToArray() is [var revocation] && _node.Certificates.TakeRevocation(request.Message.From, revocation);
        if (!isInForce)
        {
            throw new AuthorityException("it does not trust the authority that has signed the revocation");
        }
    });
}

/// <summary>The result of a revocation, which is in force on this node.</summary>
/// <param name="IsDone">Whether all members that are alive have confirmed it. <see langword="false"/> if all others are dead: this node may have lost the mesh.</param>
/// <param name="Confirmed">The other members that have confirmed it.</param>
/// <param name="Problems">The members that have not, with the reason.</param>
internal sealed record RevokeResult(bool IsDone, IReadOnlyList<string> Confirmed, IReadOnlyList<RevokeProblem> Problems)
{
    /// <summary>Whether this node knows no current or recent member with the revoked name, which may be mistyped.</summary>
    public bool IsUnknownNode { get; init; }
}

/// <summary>Why a member has not confirmed a revocation.</summary>
/// <param name="Member">The member.</param>
/// <param name="Problem">The reason.</param>
internal sealed record RevokeProblem(string Member, string Problem);
