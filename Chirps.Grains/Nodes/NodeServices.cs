using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.Nodes;

/// <summary>Registers the services behind <see cref="MeshGrain"/> and <see cref="NodeGrain"/>.</summary>
internal static class NodeServices
{
    public static void AddNodeServices(this ISiloBuilder silo)
    {
        silo.AddGrainService<NodeService>();
        silo.Services.AddSingleton<LocalNode>();
        silo.Services.AddSingleton<NodeLocator>();
        silo.Services.AddSingleton<NodeGrainReconciler>();
        silo.Services.AddSingleton<IPublisher>(static services => services.GetRequiredService<NodeGrainReconciler>());
        AddressedReferences.AddTo(silo.Services);
    }
}
