using Orleans.Streams;

namespace Chirps.Grains.OrleansInternals;

/// <summary>
/// The overload that <see cref="IQueueAdapterReceiver"/> has from Orleans 10.3 on. This library is compiled against 10.2, and the runtime matches only virtual methods
/// to an interface. Implementing this one makes the method virtual, so newer versions of Orleans call it.
/// </summary>
internal interface ICancelableReceiver
{
    /// <summary>Waits for messages. The token is canceled when the queue moves to another silo.</summary>
    Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken);
}
