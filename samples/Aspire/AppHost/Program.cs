using Microsoft.Extensions.Configuration;

var builder = DistributedApplication.CreateBuilder(args);
var silos = builder.Configuration.GetValue("Silos", 3);
var data = builder.Configuration.GetValue("Data", "run");

// Aspire wants a resource for each provider. Chirps runs inside the silos, so this one only gives its name.
var chirps = builder.AddConnectionString("chirps", ReferenceExpression.Create($"embedded")).WithOrleansProviderType("Chirps");
var orleans = builder.AddOrleans("auction").WithServiceId("auction").WithClusterId("auction").WithClustering(chirps).WithStreaming("events", chirps);
var channels = builder.Configuration.GetConnectionString("channels") is null ? null : builder.AddConnectionString("channels");
var client = builder.AddDotnetProject("client", "../Client/AuctionClient.csproj").WithReference(orleans.AsClient()).WithHttpEndpoint().WithHttpHealthCheck("/health");

foreach (var number in Enumerable.Range(1, silos))
{
    var name = $"silo-{number}";
    var silo = builder.AddDotnetProject(name, "../Silo/AuctionSilo.csproj").WithReference(orleans).WithHttpEndpoint().WithHttpHealthCheck("/health");
    silo.WithEndpoint(name: "mesh", isProxied: false).WithEndpoint("orleans-gateway", gateway => gateway.IsProxied = false)
        .WithEnvironment("Chirps__Mesh__NodeId", name)
        .WithEnvironment("Chirps__Mesh__DataDirectory", Path.Combine(data, name))
        .WithEnvironment("Chirps__Mesh__ListenAddress", Address(name, "mesh"))
        .WithEnvironment("Chirps__Mesh__Seeds__Nodes", Address("silo-1", "mesh"))
        .WithEnvironment("Chirps__Consensus__Voters", "silo-1");
    if (channels is not null)
    {
        silo.WithReference(channels);
    }

    client.WithEnvironment($"Orleans__Clustering__Gateways__{number}", Address(name, "orleans-gateway")).WaitFor(silo);
}

builder.Build().Run();

ReferenceExpression Address(string silo, string endpoint)
    => ReferenceExpression.Create($"127.0.0.1:{builder.CreateResourceBuilder<IResourceWithEndpoints>(silo).GetEndpoint(endpoint).Property(EndpointProperty.TargetPort)}");
