using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <content>Answers the requests about the group and its voters.</content>
internal sealed partial class VoterNode
{
    /// <summary>Starts on the transport's thread, so it must not block.</summary>
    private async Task<Reply> AnswerGroupRequestAsync(GroupRequest request) => request switch
    {
        IsBlankRequest => AcceptIf(_disk.Origin.IsNone && FoundingPlan.HasNoGroup(_known)),
        JoinRequest join => await ChangeDiskAsync(() => Task.FromResult(Join(join.Origin))).ConfigureAwait(false),
        ClaimRequest claim => await ChangeDiskAsync(() => AcceptClaimAsync(claim.Claim)).ConfigureAwait(false),
        LeaveRequest leave => await AnswerLeaveAsync(leave).ConfigureAwait(false),
        LogEndRequest => await InspectAsync<Reply>(static (core, _) => new LogEndReply(core.TermAt(core.Last) ?? 0, core.Last)).ConfigureAwait(false) ?? DeclinedReply.Refused,
        _ => DeclinedReply.Refused,
    };

    private static Reply AcceptIf(bool isAccepted) => isAccepted ? new AcceptedReply() : DeclinedReply.Refused;

    /// <summary>Runs on the thread pool, because it writes files. A request whose sender no longer waits is dropped.</summary>
    private async Task<Reply> ChangeDiskAsync(Func<Task<bool>> change)
    {
        using var timeout = new CancellationTokenSource(_requestTimeout);
        return AcceptIf(await Task.Run(() => ExclusiveAsync(change, timeout.Token)).ConfigureAwait(false));
    }
}
