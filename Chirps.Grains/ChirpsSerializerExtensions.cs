using Chirps.Grains.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains;

/// <summary>Chooses how a silo serializes the messages of <see cref="IMesh"/>.</summary>
public static class ChirpsSerializerExtensions
{
    /// <summary>Serializes the messages of <see cref="IMesh"/> with Orleans' serializer instead of JSON. Call it before or after <c>AddChirps</c>.</summary>
    /// <remarks>Every receiver needs this setting too. Messages that were written as JSON stay readable.</remarks>
    /// <param name="silo">The silo.</param>
    /// <param name="topic">A topic, a channel or the key of a key-value; <see langword="null"/> for all that have no other serializer.</param>
    public static ISiloBuilder UseChirpsOrleansSerializer(this ISiloBuilder silo, string? topic = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        silo.Services.AddKeyedSingleton<IMeshSerializer, OrleansMeshSerializer>(topic); // the key null registers an ordinary service
        return silo;
    }
}
