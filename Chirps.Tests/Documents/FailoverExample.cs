using Chirps.Grains;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The example of docs/reference/orleans-clustering.md, "A silo dies".</summary>
internal static class FailoverExample
{
    public static void Configure(HostApplicationBuilder builder)
    {
        // <sample>
        builder.UseOrleans(silo => silo.UseLocalhostClustering().AddChirps().UseChirpsFailover());
        // </sample>
    }
}
