using System.Runtime.CompilerServices;

namespace Chirps;

/// <summary>Implements <c>RequestAllAsync</c> with other members of <see cref="IMesh"/>, so that it works with every implementation.</summary>
internal static class RequestAll
{
    /// <summary>
    /// Asks all present members, because the announcement of a new responder may still be on its way.
    /// A member that has not replied has an item only if <paramref name="announces"/> knows it as a responder.
    /// </summary>
    public static async IAsyncEnumerable<MeshAnswer<TReply>> AskAsync<TRequest, TReply>(
        IMesh mesh, Func<NodeId, bool> announces, string topic, TRequest request, MeshRequestOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // If the caller stops enumerating, the finally block cancels the handlers that have not replied.
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var asked = mesh.Members.Where(static member => member.State is MemberState.Alive or MemberState.Suspect).Select(member => AskOneAsync(member.Id)).ToList();
        try
        {
            await foreach (var answered in Task.WhenEach(asked).ConfigureAwait(false))
            {
                if (await answered.ConfigureAwait(false) is { } answer)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return answer;
                }
            }
        }
        finally
        {
            await reading.CancelAsync().ConfigureAwait(false);
        }

        async Task<MeshAnswer<TReply>?> AskOneAsync(NodeId member)
        {
            // Read before the request too: the announcements of a member that fails may be removed.
            var wasResponder = announces(member);
            try
            {
                return new MeshAnswer<TReply>(member, await mesh.RequestAsync<TRequest, TReply>(member, request, topic, options, reading.Token).ConfigureAwait(false), null);
            }
            catch (MeshRequestException problem)
            {
                var isResponder = problem.Failure switch
                {
                    MeshRequestFailure.NoHandler => false,
                    MeshRequestFailure.HandlerFailed or MeshRequestFailure.Unreadable => true,
                    _ => problem.HandlerError is not null || wasResponder || announces(member),
                };
                return isResponder ? new MeshAnswer<TReply>(member, default, problem) : null;
            }
        }
    }
}
