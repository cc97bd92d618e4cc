using System.Text.Json.Serialization;
using Chirps.Grains;

namespace Chirps.Tests.Documents;

/// <summary>The examples of <c>docs/reference/serialization.md</c>.</summary>
internal static class SerializationExample
{
    public static void Configure(ISiloBuilder silo)
    {
        // <sample>
        silo.UseChirpsOrleansSerializer();           // for all topics
        silo.UseChirpsOrleansSerializer("orders");   // or for one
        // </sample>
    }

    // <sample>
    [JsonDerivedType(typeof(Deposited), "deposited")]
    [JsonDerivedType(typeof(Withdrawn), "withdrawn")]
    public abstract record AccountEvent;

    public sealed record Deposited(decimal Amount) : AccountEvent;

    public sealed record Withdrawn(decimal Amount) : AccountEvent;
    // </sample>
}
