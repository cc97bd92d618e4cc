using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <content>Answers the requests about the group and its voters.</content>
internal sealed partial class VoterNode
{
    /// <summary>Starts on the transport's thread, so it must not block.</summary>
    private async Task<Reply> AnswerGroupRequestAsync(GroupRequest request)
    {
        var isAccepted = request switch
        {
            IsBlankRequest => _running is null,
            JoinRequest join => await Task.Run(() => JoinAsync(join.Origin)).ConfigureAwait(false), // on the thread pool, because it writes files
            _ => false,
        };
        return isAccepted ? new AcceptedReply() : DeclinedReply.Refused;
    }
}
