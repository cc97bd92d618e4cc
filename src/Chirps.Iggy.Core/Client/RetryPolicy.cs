using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Client;

/// <summary>Decides what follows a failed attempt of a request. Pure.</summary>
internal static class RetryPolicy
{
    /// <summary>The number of repeats after which the pause no longer grows.</summary>
    public const int RepeatsCounted = 6;

    /// <summary>The maximum is how long after its election a new primary gets a request at the latest.</summary>
    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(400));

    /// <summary>Returns the next step.</summary>
    /// <param name="failure">The result of the attempt.</param>
    /// <param name="kind">The effect of the request.</param>
    /// <param name="servers">The kind of the servers.</param>
    /// <param name="isLeader">Whether the attempt went to the leader of the metadata.</param>
    /// <param name="isDeletion">Whether the request deletes an offset.</param>
    public static RetryStep Decide(IggyException failure, RequestEffect kind, ServerTraits servers, bool isLeader, bool isDeletion = false)
    {
        if (failure.Failure is IggyFailure.DeadlinePassed or IggyFailure.Malformed || failure.Status == IggyStatus.SessionExpired)
        {
            return RetryStep.Fail;
        }

        // A deletion that overlaps with its repeat crashes servers of a cluster.
        if (isDeletion && failure.MayHaveTakenEffect && servers is { IsIggy09: true, IsCluster: true })
        {
            return RetryStep.Fail;
        }

        // Iggy 0.9 recognizes a repeated change only on its connection. An offset can be written twice without harm.
        if (failure.Status == IggyStatus.TransientNotCommitted && servers.IsIggy09 && kind is RequestEffect.MetadataChange or RequestEffect.OffsetWrite)
        {
            return RetryStep.AskSameServer;
        }

        if (failure.MayHaveTakenEffect)
        {
            var isUnanswered = failure.Failure == IggyFailure.ConnectionLost || failure.Status is IggyStatus.TransientNotCommitted or IggyStatus.PollTimedOut;
            return isUnanswered && IsSafeToRepeat(kind, servers) ? RetryStep.AskNextServer : RetryStep.Fail;
        }

        return failure.Status switch
        {
            _ when failure.Failure != IggyFailure.Refused => RetryStep.AskNextServer, // it was not sent
            IggyStatus.PartitionReplaced => RetryStep.StartAgain,
            _ when !servers.IsReplicated => RetryStep.Fail,
            IggyStatus.NotPrimary => RetryStep.AskSameServer,
            IggyStatus.DeletionInProgress when kind == RequestEffect.MetadataChange => RetryStep.StartAgain,
            IggyStatus.StaleClient or IggyStatus.Unauthenticated when servers.KeepsSessions => RetryStep.AskNextServer,
            _ when IsTransient(failure.Status) => RetryStep.AskNextServer,
            _ when IsMissing(failure.Status) && servers.IsCluster && !isLeader => RetryStep.AskLeader,
            _ => RetryStep.Fail,
        };
    }

    /// <summary>Returns the pause before a repeat: none before the first one, then doubling.</summary>
    /// <param name="repeats">The number of earlier repeats, up to <see cref="RepeatsCounted"/>.</param>
    public static TimeSpan Pause(int repeats) => _backoff.After(repeats);

    /// <summary>Whether a status describes a passing state of the server rather than the request.</summary>
    public static bool IsTransient(IggyStatus status)
        => status is IggyStatus.TransientNotAccepted or IggyStatus.TransientNotCommitted or IggyStatus.NotPrimary or IggyStatus.DeletionInProgress or IggyStatus.Disconnected;

    /// <summary>Whether a status says that the stream, topic or partition does not exist.</summary>
    public static bool IsMissing(IggyStatus status)
        => status is IggyStatus.StreamNotFound or IggyStatus.StreamNameNotFound or IggyStatus.TopicNotFound
            or IggyStatus.TopicNameNotFound or IggyStatus.PartitionNotFound or IggyStatus.ResourceNotFound;

    private static bool IsSafeToRepeat(RequestEffect kind, ServerTraits servers) => kind switch
    {
        RequestEffect.Read => servers.IsReplicated,
        RequestEffect.CommittingPoll => false,
        _ => servers.KeepsSessions,
    };
}

/// <summary>What follows a failed attempt. To ask a server means to get the route or the leader from it, and then to repeat the request.</summary>
internal enum RetryStep
{
    /// <summary>The caller gets the error.</summary>
    Fail,

    /// <summary>The server knows which one is responsible: another one, or still itself.</summary>
    AskSameServer,

    /// <summary>The server is away, behind or in an election.</summary>
    AskNextServer,

    /// <summary>Only the leader knows for certain that something does not exist.</summary>
    AskLeader,

    /// <summary>The request is settled without an effect, and is sent as a new one.</summary>
    StartAgain,
}

/// <summary>The properties of servers that determine how requests are routed and repeated.</summary>
/// <param name="IsCluster">Whether there are several servers.</param>
/// <param name="KeepsSessions">Whether a session outlives its connections, and a write that is repeated under its number is executed once (Iggy 0.10).</param>
/// <param name="IsIggy09">Whether they are servers of Iggy 0.9, and not an embedded one that speaks its protocol.</param>
internal readonly record struct ServerTraits(bool IsCluster, bool KeepsSessions, bool IsIggy09 = false)
{
    /// <summary>Whether requests pass through a consensus protocol that refuses them for a moment in normal operation. A single server does that too, since Iggy 0.9.</summary>
    public bool IsReplicated => IsCluster || IsIggy09 || KeepsSessions;
}
