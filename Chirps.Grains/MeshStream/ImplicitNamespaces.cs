using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;

namespace Chirps.Grains.MeshStream;

/// <summary>The namespaces of the mesh's streams to which a grain class of any silo subscribes by its attribute. Any thread.</summary>
internal sealed class ImplicitNamespaces(IServiceProvider services)
{
    private static readonly string[] _all = [ChirpsStreams.MembershipNamespace, ChirpsStreams.MessagesNamespace, ChirpsStreams.NodeMessagesNamespace, ChirpsStreams.StateNamespace];

    private readonly IClusterManifestProvider _manifests = services.GetRequiredService<IClusterManifestProvider>();
    private readonly IStreamPubSub _subscriptions = OrleansTypes.PubSub(services, StreamPubSubType.ImplicitOnly);
    private volatile Known? _known;

    public bool Contains(string name)
    {
        var version = _manifests.Current.Version;
        if (_known is not { } known || known.Version != version)
        {
            _known = known = new(version, [.. _all.Where(IsSubscribed)]);
        }

        return known.Names.Contains(name);
    }

    private bool IsSubscribed(string name)
    {
        try
        {
            // Orleans answers from memory, so the task is complete.
            var found = _subscriptions.GetAllSubscriptions(new QualifiedStreamId(ChirpsStreams.Provider, StreamId.Create(name, "?")));
            return found is not { IsCompletedSuccessfully: true, Result: var all } || all.Exists(static one => UnfitKeys.Fits(one.GrainId));
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // A key mapper of the application refuses the keys of these streams.
            return false;
        }
    }

    private sealed record Known(MajorMinorVersion Version, HashSet<string> Names);
}
