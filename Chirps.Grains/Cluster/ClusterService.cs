using Chirps.Grains.MeshStream;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.Cluster;

/// <summary>Handles calls from other silos. Orleans creates it before the mesh node, which the other services need; silos call it only once this one is active.</summary>
internal sealed class ClusterService(GrainId id, Orleans.Runtime.Silo silo, ILoggerFactory loggers, IServiceProvider services) : SiloService(id, silo, loggers), IClusterService
{
    public Task<SiloHandshake> Handshake(SiloHandshake handshake)
    {
        RefuseIfDead(handshake.Sender.Silo);
        var link = services.GetRequiredService<ClusterLink>();
        link.Apply(handshake);
        return link.HandshakeForAsync(handshake.Sender.Silo);
    }

    public Task Put(SubscriptionEntry entry)
    {
        RefuseIfDead(CallingSilo.Take());
        services.GetRequiredService<SubscriptionTable>().Put(entry);
        return entry.IsOfMesh ? services.GetRequiredService<TopicAnnouncements>().WaitAsync(entry.Stream) : Task.CompletedTask;
    }

    public Task CatchUp(SubscriptionEntry[] entries, string[] changed)
    {
        RefuseIfDead(CallingSilo.Take());
        Array.ForEach(entries, services.GetRequiredService<SubscriptionTable>().Put);
        foreach (var entry in entries.Where(entry => entry.IsOfMesh && changed.Contains(entry.Key)))
        {
            services.GetRequiredService<MeshStreamAdapter>().Renew(entry.Stream);
        }

        return Task.CompletedTask;
    }

    public Task Copied(SiloAddress sender, bool isComplete)
    {
        services.GetRequiredService<TableCopy>().Received(sender, isComplete);
        return Task.CompletedTask;
    }

    public Task Observe(SiloInfo observer, uint term)
    {
        services.GetRequiredService<ClusterView>().Accept(observer, term);
        return Task.CompletedTask;
    }

    public Task Published(Guid[] ids)
    {
        services.GetRequiredService<ClusterLink>().OnPassedOn(ids);
        return Task.CompletedTask;
    }

    public Task<bool> Deliver(StreamId stream, object[] events) => services.GetRequiredService<MeshStreams>().TryDeliverAsync(stream, events);

    /// <summary>See <see cref="CallingSilo"/>.</summary>
    private void RefuseIfDead(SiloAddress? caller)
    {
        if (caller is not null && services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(caller) == SiloStatus.Dead)
        {
            throw new InvalidOperationException($"Silo {caller} was declared dead, and cannot change subscriptions.");
        }
    }
}
