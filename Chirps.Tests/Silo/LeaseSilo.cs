using Chirps.Tests.Consensus;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Silo;

/// <summary>One silo for all tests of a class, because founding the group of voters takes a lease time. Each test uses a different lease.</summary>
public sealed class LeaseSilo : IAsyncLifetime
{
    internal RunningSilo Silo { get; } = new();

    public ILeases Leases => Silo.Services.GetRequiredService<ILeases>();

    public Task InitializeAsync() => Silo.StartAsync($"--Chirps:Consensus:LeaseTime={ConsensusMesh.LongLease}", "--Logging:LogLevel:Default=Error");

    public Task DisposeAsync() => Silo.DisposeAsync().AsTask();

    /// <summary>Waits until a lease is held, and this many others wait for it.</summary>
    public Task HeldAsync(string name, int waiting = 0)
        => MeshFixture.Eventually("the lease is held", async () => (await Leases.ListAsync()).Any(lease => lease.Name == name && lease.Waiting.Count == waiting));

    public async Task<bool> IsFreeAsync(string name) => (await Leases.ListAsync()).All(lease => lease.Name != name);
}
