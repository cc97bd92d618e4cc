using Chirps.Grains;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Chirps.Tests.Documents;

public interface IOrder : IGrainWithIntegerKey
{
    Task Ship();
}

public interface IPrices : IGrainWithIntegerKey
{
    Task<decimal> Price();
}

/// <summary>The examples of <c>docs/reference/orleans*.md</c>.</summary>
internal static class OrleansExample
{
    public static void ConfigureOtherSilo(ISiloBuilder silo)
    {
        // <sample>
        silo.Services.PostConfigure<GrainTypeOptions>(static grains => grains.Classes.RemoveWhere(static type => type.Name == "PubSubRendezvousGrain" || type.Namespace == "Chirps.Grains"));
        // </sample>
    }

    public static void Connect(ISiloBuilder silo)
    {
        // <sample>
        silo.AddChirps().UseChirpsNetworking(options => options.CloseSiloPort = true);
        // </sample>
    }

    public static void Open(ISiloBuilder silo)
    {
        // <sample>
        silo.Services.Configure<ChirpsStreamOptions>(options => options.Retry = new RetryOptions { Duration = TimeSpan.FromMinutes(5) });
        // </sample>

        // <sample>
        silo.AddChirps().AddChirpsClusters(clusters => clusters.Open<IOrder>().Open<IPrices>("us", "asia"));
        // </sample>
    }

    public static async Task Call(IClusters clusters, List<long> later)
    {
        // <sample>
        try
        {
            await clusters["eu"].GetGrain<IOrder>(42).Ship();   // IClusters: from the constructor of a grain or a service
        }
        catch (ClusterCallException exception) when (!exception.MayHaveBeenExecuted)
        {
            later.Add(42);   // certainly not shipped
        }
        // </sample>
    }
}
