namespace Chirps.Iggy.Channels;

/// <summary>Identifies a connection to a store. On another one, the store may have other data.</summary>
/// <param name="Owner">The object that connects.</param>
/// <param name="Number">Counts its connections.</param>
internal readonly record struct StoreConnection(object Owner, long Number)
{
    /// <returns><see langword="null"/> if there is no connection.</returns>
    public static StoreConnection? Of(IChannelStore? store) => store is { IsConnected: true } ? store.Connection : null;
}
