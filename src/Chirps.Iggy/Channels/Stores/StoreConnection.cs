namespace Chirps.Channels.Stores;

/// <summary>Identifies a connection to a store. On another one, the store may have other data.</summary>
/// <param name="Owner">The object that connects.</param>
/// <param name="Number">Counts its connections.</param>
internal readonly record struct StoreConnection(object Owner, long Number)
{
    /// <summary>Counts how often another server has taken over, in a store that also holds the application's data. Commits of handlers may have been lost then.</summary>
    public long Failovers { get; init; }

    /// <returns><see langword="null"/> if there is no connection.</returns>
    public static StoreConnection? Of(IChannelStore? store) => store is { IsConnected: true } ? store.Connection : null;
}
