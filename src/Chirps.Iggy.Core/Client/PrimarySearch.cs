using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>One search for the primary of a partition in a cluster of Iggy 0.9. Its backups answer reads, also when they are far behind.</summary>
internal sealed class PrimarySearch(ClusterView cluster, RouteRequest target, SearchOffset offset, long deadline)
{
    /// <summary>The bytes before the primary in a response to <see cref="IggyCommand.GetOffsetRoute"/>: client id, session and metadata number.</summary>
    private const uint SessionBytes = 32;

    /// <summary>Asks a server for the primary.</summary>
    /// <returns><see langword="null"/> if it does not name one, like the previews of 0.9.0.</returns>
    public async Task<ServerLink?> AskAsync(ServerLink source, CancellationToken cancellationToken)
    {
        try
        {
            var request = new GetOffsetRequest(offset.Consumer, target.Stream, target.Topic, target.Partition);
            var response = await CallAsync(source, IggyCommand.GetOffsetRoute, request, cancellationToken).ConfigureAwait(false);
            return cluster.At(response.Read<ClusterNode>(IggyCommand.GetOffsetRoute, ReadPrimary));
        }
        catch (IggyException failure) when (failure.Failure is IggyFailure.Refused or IggyFailure.Malformed && !RetryPolicy.IsTransient(failure.Status))
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the server that accepts a write: an offset, which is deleted again. A refusal does not show the primary, because backups check an offset against their own copy first.
    /// An empty partition accepts no offset, so there the answer of a majority counts.
    /// </summary>
    /// <exception cref="IggyException">No primary was found.</exception>
    public async Task<ServerLink> ProbeAsync(ServerLink first, CancellationToken cancellationToken)
    {
        await offset.RecordAsync(target, deadline, cancellationToken).ConfigureAwait(false);
        var store = new StoreOffsetRequest(offset.Consumer, target.Stream, target.Topic, target.Partition, 0);
        var delete = new DeleteOffsetRequest(offset.Consumer, target.Stream, target.Topic, target.Partition);
        var withNothingToRead = new List<ServerLink>();
        IggyException? refusal = null;
        foreach (var server in cluster.Members.OrderBy(member => member != first))
        {
            try
            {
                await StoreAndDeleteAsync(server, store, delete, cancellationToken).ConfigureAwait(false);
                return server;
            }
            catch (IggyException failure) when (failure.Status is IggyStatus.InvalidOffset or IggyStatus.Unauthorized || RetryPolicy.IsMissing(failure.Status))
            {
                withNothingToRead.Add(server);
            }
            catch (IggyException failure) when (failure.Failure != IggyFailure.DeadlinePassed)
            {
                refusal = failure;
            }
        }

        return withNothingToRead.Count * 2 > cluster.Members.Length
            ? withNothingToRead[0]
            : throw IggyException.NotConnected($"No server acts as the primary of the partition, and a backup may be behind. {refusal?.Message}", refusal);
    }

    private static bool ReadPrimary(ref WireReader reader, IBodyCodec bodies, out ClusterNode primary)
    {
        primary = null!;
        return reader.TryReadBytes(SessionBytes, out _) && ClusterNode.TryRead(ref reader, out primary!);
    }

    /// <summary>Each deletion follows a write of the offset, so it is never a repeat of one that may still run.</summary>
    private async Task StoreAndDeleteAsync(ServerLink server, StoreOffsetRequest store, DeleteOffsetRequest delete, CancellationToken cancellationToken)
    {
        var isStored = false;
        try
        {
            (await CallAsync(server, IggyCommand.StoreConsumerOffset, store, cancellationToken).ConfigureAwait(false)).Return();
            isStored = true;
            (await CallAsync(server, IggyCommand.DeleteConsumerOffset, delete, CancellationToken.None).ConfigureAwait(false)).Return();
        }
        catch (Exception failure) when (isStored || failure is not IggyException { MayHaveTakenEffect: false })
        {
            offset.MayRemain(target);
            throw;
        }
    }

    private ValueTask<ResponseLease> CallAsync<T>(ServerLink server, IggyCommand command, T request, CancellationToken cancellationToken)
        where T : IRequest<T>
        => server.CallAsync(server.Connection(), command, new RequestBody<T>(request), 0, deadline, cancellationToken);
}
