using Chirps.Clustering;
using Chirps.Grains;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The examples of docs/reference/orleans-clustering.md, "Without a database".</summary>
internal static class ClusteringExample
{
    public static void AddSilo(HostApplicationBuilder builder)
    {
        // <sample>
        builder.UseOrleans(silo => silo.AddChirps().UseChirpsClustering());
        // </sample>
    }

    public static void AddClient(HostApplicationBuilder builder)
    {
        // <sample>
        builder.UseOrleansClient(client => client.UseChirpsClustering("silos.default.svc:30000"));
        // </sample>
    }
}
