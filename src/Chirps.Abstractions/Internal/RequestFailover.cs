using System.Diagnostics;

namespace Chirps;

/// <summary>Sends a request to one member after the other, until one replies or may have handled it.</summary>
internal static class RequestFailover
{
    /// <param name="mesh">Sends each attempt.</param>
    /// <param name="members">The members, the best first. The next one is taken only after an attempt has failed. Must have one, or throw the reason why there is none.</param>
    /// <param name="request">The request.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="options">The options. Their deadline must be set, and is for all attempts together.</param>
    /// <param name="cancellationToken">Stops waiting and cancels the handler.</param>
    public static async Task<TReply> AskAsync<TRequest, TReply>(
        IMesh mesh, IEnumerable<NodeId> members, TRequest request, string topic, MeshRequestOptions options, CancellationToken cancellationToken)
    {
        var (start, deadline) = (Stopwatch.GetTimestamp(), options.Deadline!.Value);
        MeshRequestException? reported = null;
        foreach (var member in members)
        {
            try
            {
                return await mesh.RequestAsync<TRequest, TReply>(member, request, topic, options, cancellationToken).ConfigureAwait(false);
            }
            catch (MeshRequestException failure) when (AllowsNextMember(failure, options))
            {
                // An attempt that may have been handled must not be hidden by a later one that was not.
                var hidesEarlier = reported is { MayHaveBeenHandled: true } && !failure.MayHaveBeenHandled;
                if (!hidesEarlier)
                {
                    reported = failure;
                }
            }

            options = options with { Deadline = deadline - Stopwatch.GetElapsedTime(start) };
            if (options.Deadline <= TimeSpan.Zero)
            {
                break;
            }
        }

        throw reported!;
    }

    /// <summary>Whether the member has certainly not handled the request, or it is gone and a repetition does no harm.</summary>
    private static bool AllowsNextMember(MeshRequestException failure, MeshRequestOptions options)
        => !failure.MayHaveBeenHandled || (options.IsIdempotent && failure.Failure is MeshRequestFailure.NodeDead or MeshRequestFailure.NotSent);
}
