using System.Runtime.ExceptionServices;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <summary>Translates between the errors of Iggy's client and those of <see cref="IChannelStore"/>.</summary>
internal static class IggyErrors
{
    /// <summary>Whether the client has thrown an exception. It throws <see cref="ObjectDisposedException"/> after it was replaced.</summary>
    public static bool Is(Exception exception) => exception is IggyException or ObjectDisposedException;

    /// <summary>Whether the channel does not exist, because it was never created or was deleted.</summary>
    public static bool IsNoChannel(IggyException exception)
        => exception.Status is IggyStatus.StreamNotFound or IggyStatus.StreamNameNotFound or IggyStatus.TopicNotFound or IggyStatus.TopicNameNotFound or IggyStatus.ResourceNotFound;

    /// <summary>Whether the partition or its channel does not exist.</summary>
    public static bool IsMissing(IggyException exception) => FaultOf(exception) is StoreFault.NoChannel or StoreFault.NoPartition;

    public static StoreException Translate(Exception exception) => exception is IggyException failure
        ? new StoreException(FaultOf(failure), failure.Message, failure) { MayHaveTakenEffect = failure.MayHaveTakenEffect }
        : new StoreException(StoreFault.Replaced, exception.Message, exception);

    public static async Task<T> WithStoreErrors<T>(this Task<T> call)
    {
        await ((Task)call).WithStoreErrors().ConfigureAwait(false);
        return await call.ConfigureAwait(false);
    }

    public static async Task WithStoreErrors(this Task call)
    {
        try
        {
            await call.ConfigureAwait(false);
        }
        catch (Exception exception) when (Is(exception))
        {
            throw Translate(exception);
        }
    }

    /// <summary>Throws what released entry points have always thrown.</summary>
    public static async ValueTask<T> WithIggyErrors<T>(this ValueTask<T> call)
    {
        try
        {
            return await call.ConfigureAwait(false);
        }
        catch (StoreException exception)
        {
            if (exception.InnerException is { } original && Is(original))
            {
                ExceptionDispatchInfo.Throw(original);
            }

            var (failure, status) = exception.IsAnswer ? (IggyFailure.Refused, IggyStatus.TransientNotAccepted) : (IggyFailure.NotConnected, IggyStatus.ConnectionClosed);
            throw new IggyException(failure, status, exception.MayHaveTakenEffect, exception.Message, exception.InnerException);
        }
    }

    private static StoreFault FaultOf(IggyException exception) => exception switch
    {
        { Failure: IggyFailure.NotConnected } => StoreFault.NotConnected,
        { Failure: IggyFailure.ConnectionLost } => StoreFault.ConnectionLost,
        { Failure: IggyFailure.DeadlinePassed } => StoreFault.TimedOut,
        { Failure: IggyFailure.Refused, Status: IggyStatus.PayloadTooBig or IggyStatus.HeadersTooBig } => StoreFault.MessageRejected,
        { Status: IggyStatus.PartitionNotFound or IggyStatus.PartitionReplaced } => StoreFault.NoPartition,
        _ when IsNoChannel(exception) => StoreFault.NoChannel,
        _ when DamageFinder.IsCorrupt(exception) => StoreFault.Damaged,
        { Failure: IggyFailure.Malformed } => StoreFault.InvalidAnswer,
        _ when DamageFinder.IsDamage(exception) => StoreFault.Unreadable,
        _ => StoreFault.Refused,
    };
}
