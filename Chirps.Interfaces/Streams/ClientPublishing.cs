using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Grains.DurableStream;

/// <summary>Publishes through a grain, and tells a failed call from an uncertain one.</summary>
/// <param name="services">The services of the client.</param>
/// <param name="find">Returns the grain.</param>
/// <param name="lackingVersion">The last version of Chirps without the grain.</param>
internal sealed class ClientPublishing<TGrain>(IServiceProvider services, Func<IGrainFactory, TGrain> find, string lackingVersion)
{
    /// <summary>Room for the key, the topic and Orleans' own fields.</summary>
    private const int ReservedBytes = 1024;

    private readonly IGrainFactory _grains = services.GetRequiredService<IGrainFactory>();
    private readonly int _bytesMax = services.GetRequiredService<IOptions<ClientMessagingOptions>>().Value.MaxMessageBodySize - ReservedBytes;

    /// <param name="target">The channel or provider, for an error.</param>
    /// <param name="bytes">The size of the payloads.</param>
    /// <param name="publish">Calls the grain.</param>
    /// <exception cref="DurablePublishException">The messages were not stored, or that is unknown.</exception>
    public async Task CallAsync(string target, long bytes, Func<TGrain, Task> publish)
    {
        // Orleans would send such a call again and again, and break the client's connections each time.
        if (bytes > _bytesMax)
        {
            throw new DurablePublishException($"The messages for {target} have {bytes} bytes, and Orleans' MaxMessageBodySize allows {_bytesMax}.", mayHaveBeenStored: false);
        }

        TGrain publisher;
        try
        {
            publisher = find(_grains);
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
