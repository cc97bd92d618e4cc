using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Grains.OrleansInternals;

/// <summary>Finds the internal types of Orleans' streams.</summary>
internal static class OrleansTypes
{
    public const string Consumer = "Orleans.Streams.IStreamConsumerExtension";
    public const string Producer = "Orleans.Streams.IStreamProducerExtension";
    public const string Rendezvous = "Orleans.Streams.IPubSubRendezvousGrain";
    public const string Handshake = "Orleans.Streams.StreamHandshakeToken";
    public const string RendezvousState = "Orleans.Streams.PubSubGrainState";
    public const string ImplicitTable = "Orleans.Streams.ImplicitStreamSubscriberTable";
    public const string ImplicitPubSub = "Orleans.Streams.ImplicitStreamPubSub";

    public static Type? Find(string name) => typeof(IStreamPubSub).Assembly.GetType(name);

    public static Type Get(string name) => Find(name) ?? throw Unsupported("Chirps", name);

    /// <summary>Returns Orleans' registry of subscriptions.</summary>
    public static IStreamPubSub PubSub(IServiceProvider services, StreamPubSubType type)
    {
        var runtime = Get("Orleans.Streams.IStreamProviderRuntime");
        return runtime.GetMethod("PubSub")?.Invoke(services.GetRequiredService(runtime), [type]) as IStreamPubSub ?? throw Unsupported("Chirps", $"{runtime}.PubSub");
    }

    public static NotSupportedException Unsupported(string user, string member)
        => new($"{user} needs {member}, which this version of Orleans lacks or has changed. This release of Chirps supports Orleans 10.2.2 to 10.4.");
}
