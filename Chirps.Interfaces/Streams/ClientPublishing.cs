namespace Chirps.Grains.DurableStream;

/// <summary>Publishes through a grain, and tells a failed call from an uncertain one.</summary>
internal static class ClientPublishing
{
    /// <param name="find">Returns the grain.</param>
    /// <param name="publish">Calls it.</param>
    /// <param name="target">The channel or provider, for an error.</param>
    /// <param name="lackingVersion">The last version of Chirps without the grain.</param>
    /// <exception cref="DurablePublishException">The messages were not stored, or that is unknown.</exception>
    public static async Task CallAsync<TGrain>(Func<TGrain> find, Func<TGrain, Task> publish, string target, string lackingVersion)
    {
        TGrain publisher;
        try
        {
            publisher = find();
        }
        catch (ArgumentException)
        {
            throw new DurablePublishException($"No silo of this cluster publishes for clients. That needs a version of Chirps.Grains after {lackingVersion}.", mayHaveBeenStored: false);
        }

        try
        {
            await publish(publisher);
        }
        catch (Exception exception) when (exception is not (DurablePublishException or ArgumentException))
        {
            throw new DurablePublishException($"The silo did not confirm the messages for {target}: {exception.Message}", mayHaveBeenStored: true);
        }
    }
}
