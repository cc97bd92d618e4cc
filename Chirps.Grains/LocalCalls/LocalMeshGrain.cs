using System.Diagnostics.CodeAnalysis;
using Chirps.Grains.DurableStream;
using Chirps.Grains.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Orleans.GrainReferences;
using Orleans.Metadata;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Serializers;

namespace Chirps.Grains;

/// <summary>
/// Gives callers inside the silo an <see cref="IMeshGrain"/> that calls the node directly. <see cref="MeshGrain"/> always runs on the caller's silo, so Orleans' messaging would only add cost.
/// </summary>
/// <remarks>If grain calls are filtered (the dashboard counts them with a filter, for example), all go through Orleans.</remarks>
internal sealed class LocalMeshGrain(IServiceProvider services, IServiceCollection registrations) : IGrainReferenceActivatorProvider
{
    /// <inheritdoc />
    public bool TryGet(GrainType grainType, GrainInterfaceType interfaceType, [NotNullWhen(true)] out IGrainReferenceActivator? activator)
    {
        var isOurs = interfaceType == services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(typeof(IMeshGrain))
            && grainType == services.GetRequiredService<GrainTypeResolver>().GetGrainType(typeof(MeshGrain));
        activator = isOurs && !AreCallsFiltered() ? new Activator(new GrainReferenceShared(
            grainType,
            interfaceType,
            interfaceVersion: 0,
            services.GetRequiredService<IGrainReferenceRuntime>(),
            Orleans.CodeGeneration.InvokeMethodOptions.None,
            services.GetRequiredService<CodecProvider>(),
            services.GetRequiredService<CopyContextPool>(),
            services)) : null;
        return activator is not null;
    }

    /// <summary>Reads the registrations instead of creating the filters, whose constructors may ask for this grain. The filters of Chirps concern other calls.</summary>
    private bool AreCallsFiltered() => registrations.Any(static service
        => (service.ServiceType == typeof(IIncomingGrainCallFilter) || service.ServiceType == typeof(IOutgoingGrainCallFilter))
            && service.ImplementationFactory is not Func<IServiceProvider, DurableDeliveryFilter> && service.ImplementationType?.Assembly != typeof(LocalMeshGrain).Assembly);

    private sealed class Activator(GrainReferenceShared shared) : IGrainReferenceActivator
    {
        // Lazy, because references can be created before the node starts.
        private readonly Lazy<IMeshOperations> _local = new(shared.ServiceProvider.GetRequiredService<LocalNode>);

        public GrainReference CreateReference(GrainId grainId) => new Reference(shared, grainId.Key, NodeKey.HasPrefix(grainId.Key) ? Addressed(grainId.Key) : _local);

        private Lazy<IMeshOperations> Addressed(IdSpan key) => new(() => new AddressedNode(key, shared.ServiceProvider.GetRequiredService<NodeLocator>()));
    }

    /// <summary>Private, because Orleans' code generator treats every visible class with a grain interface as a grain class.</summary>
    private sealed class Reference(GrainReferenceShared shared, IdSpan key, Lazy<IMeshOperations> node) : GrainReference(shared, key), IMeshGrain
    {
        public Task<MemberInfo> Self() => node.Value.Self();

        public Task<IReadOnlyList<MemberInfo>> Members() => node.Value.Members();

        public Task<SendReceipt> SendTo(NodeId target, ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
            => node.Value.SendTo(target, payload, profile, topic, options, cancellationToken);

        public Task<BroadcastReceipt> Broadcast(ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
            => node.Value.Broadcast(payload, profile, topic, options, cancellationToken);

        public Task<EmitReceipt> Emit(ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
            => node.Value.Emit(payload, profile, topic, options, cancellationToken);

        public Task Join(IReadOnlyList<string> seeds, CancellationToken cancellationToken) => node.Value.Join(seeds, cancellationToken);

        public Task Leave(CancellationToken cancellationToken) => node.Value.Leave(cancellationToken);

        public Task<StateOutcome> SetState(string key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive) => node.Value.SetState(key, value, timeToLive);

        public Task<StateOutcome> DeleteState(string key) => node.Value.DeleteState(key);

        public Task<MeshStatus> Status() => node.Value.Status();
    }
}
