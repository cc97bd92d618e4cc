using System.Net;
using System.Net.Sockets;
using Chirps.Clustering;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Silo.Commands;
using Chirps.Silo.Configuration;
using Chirps.Tests.Credentials.Invitations;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using DemoTools;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Hosting;

/// <summary>The HTTP address that a node in a user's program serves by itself.</summary>
public sealed class ManagementAddressTests : IAsyncLifetime
{
    private const string Key = "Chirps:Mesh:ManagementAddress";

    private readonly InvitedMesh _mesh = new();
    private readonly WarningWatch _warnings = new();
    private readonly string _address = MeshFixture.ReservedAddress();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.WaitingForCertificate)]
    public async Task A_program_that_waits_for_its_certificate_is_alive_and_not_ready()
    {
        var line = InvitationLine.Create(_mesh.Authority, "chirps", ["a"], null, null, "", [MeshFixture.ReservedAddress()], DateTimeOffset.UtcNow).Line;
        var builder = CreateBuilder($"Chirps:Tls:Invitation={line}");
        builder.Services.AddChirps(builder.Configuration);
        using var host = builder.Build();

        // As the constructor of a hosted service does, before any service has started.
        var starting = Task.Run(host.Services.GetRequiredService<IMesh>);

        await AliveAsync();
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "not ready\n"), await GetFromOutsideAsync("/readyz"));
        Assert.StartsWith("Not ready. certificate: ", (await TypeAsync("status")).Output, StringComparison.Ordinal);
        host.Services.GetRequiredService<MeshNodeHost>().CancelStart();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
    }

    [Fact]
    [Expects(LogEvent.VotersFoundedByOperator)]
    [Trait("Group", "waits")]
    public async Task A_silo_that_waits_for_voters_says_so_and_takes_commands_only_from_this_machine()
    {
        var builder = CreateBuilder("Chirps:Consensus:Voters:0=a", "Chirps:Consensus:Voters:1=gone", "Chirps:Consensus:LeaseTime=500ms");
        builder.UseOrleans(static silo => silo.ConfigureEndpoints(IPAddress.Loopback, FreePort.Take(), 0).AddChirps().UseChirpsClustering());
        using var host = builder.Build();
        var starting = Task.Run(() => host.StartAsync());

        await AliveAsync();
        await MeshFixture.Eventually("it waits", async () => (await TypeAsync("leases")).Output.Contains("waiting for gone", StringComparison.Ordinal));
        Assert.Contains("application: the host has not started yet", (await TypeAsync("status")).Output, StringComparison.Ordinal);
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "not ready\n"), await GetFromOutsideAsync("/readyz"));
        Assert.Equal(HttpStatusCode.OK, (await GetFromOutsideAsync("/metrics")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await GetFromOutsideAsync("/api/leases")).Status);

        Assert.Equal(ExitCode.Ok, (await TypeAsync("leases", "bootstrap")).Code);

        await starting.WaitAsync(MeshFixture.WaitTimeout);
        await MeshFixture.Eventually("it is ready", async () => await GetFromOutsideAsync("/readyz") == (HttpStatusCode.OK, "ready\n"));
        using var browser = new HttpClient();
        Assert.Contains("page/main.js", await browser.GetStringAsync($"http://{_address}/"), StringComparison.Ordinal);
        _warnings.BeginTeardown();
        await host.StopAsync();
        await Assert.ThrowsAsync<HttpRequestException>(() => GetFromOutsideAsync("/healthz"));
    }

    [Fact]
    public void An_address_in_use_stops_the_start_with_the_name_of_the_option()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var builder = CreateBuilder($"{Key}={other.LocalEndpoint}");
        builder.Services.AddChirps(builder.Configuration);
        using var host = builder.Build();

        Assert.Equal(Key, Assert.Single(Assert.Throws<MeshConfigurationException>(host.Services.GetRequiredService<IMesh>).Problems).Key);
    }

    [Theory]
    [InlineData("8558")]
    [InlineData("0.0.0.0")]
    [InlineData("http://localhost:8558")]
    public void It_must_be_an_IP_address_with_a_port(string address)
        => Assert.Equal(Key, Assert.Single(MeshOptionsValidator.Problems(new MeshOptions { Mesh = { ManagementAddress = address } })).Key);

    [Fact]
    public void The_program_chirps_refuses_it_because_it_would_bypass_the_token()
        => Assert.Equal(Key, Assert.Single(NodeSettings.Read(new ConfigurationLayers([$"--{Key}={_address}"], new System.Collections.Hashtable())).Problems).Key);

    private HostApplicationBuilder CreateBuilder(params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        _warnings.Watch(builder.Services);
        builder.Configuration.AddCommandLine(
            ["Chirps:Mesh:NodeId=a", "Chirps:Mesh:ListenAddress=127.0.0.1:0", $"Chirps:Mesh:DataDirectory={_mesh.DirectoryOf("a")}", $"{Key}={_address}", .. settings]);
        return builder;
    }

    private async Task AliveAsync()
    {
        await MeshFixture.Eventually("it answers", async () => await Record.ExceptionAsync(() => GetFromOutsideAsync("/healthz")) is null);
        await MeshFixture.Eventually("it is alive", async () => await GetFromOutsideAsync("/healthz") == (HttpStatusCode.OK, "ok\n"));
    }

    /// <summary>Names a pod's address as the host, as a kubelet does.</summary>
    private async Task<(HttpStatusCode Status, string Text)> GetFromOutsideAsync(string path)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Host = "10.1.2.3" } };
        using var response = await http.GetAsync($"http://{_address}{path}");
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private Task<Typed> TypeAsync(params string[] arguments) => RunningSilo.TypeAsync(CancellationToken.None, [.. arguments, "--node", _address]);
}
