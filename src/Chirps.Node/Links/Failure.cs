using Chirps.Engine.Messaging;

namespace Chirps.Node.Links;

/// <summary>Maps a peer's refusal of a message to the result for its sender.</summary>
internal static class Failure
{
    /// <summary>Returns the result of a refused message.</summary>
    public static SendResult Result(RefusalReason refusal, Guid id)
        => refusal == RefusalReason.Undecided ? new SendResult(Outcome.Unknown, id, FailureReason.DeadlinePassed) : SendResult.Rejected(Of(refusal), id);

    public static FailureReason Of(RefusalReason refusal) => refusal switch
    {
        RefusalReason.NoSubscriber => FailureReason.NoSubscriber,
        RefusalReason.SubscriberFull => FailureReason.SubscriberFull,
        _ => FailureReason.UnknownReason,
    };
}
