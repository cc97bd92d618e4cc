using System.Diagnostics.Metrics;
using Chirps.Benchmarks.Loopback;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Benchmarks.Membership;

/// <summary>Real nodes in this process, over QUIC on loopback. The first is the seed of the others.</summary>
internal sealed class LocalNodes : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-bench-").FullName;
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();

    /// <summary>The running nodes. Code that removes one must dispose it.</summary>
    public List<MeshNode> Running { get; } = [];

    public async Task StartAsync(int count, MembershipCarrier carrier = MembershipCarrier.Quic)
    {
        for (var index = 0; index < count; index++)
        {
            var options = BenchSilo.Options(_directory, $"node-{index}", Running.Take(1).Select(static node => node.Membership.Self.Address.ToString()).ToArray());
            options.Swim.Carrier = carrier;
            Running.Add(await MeshNode.StartAsync(options, _services.GetRequiredService<IMeterFactory>(), NullLoggerFactory.Instance, TimeProvider.System, CancellationToken.None));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Running.Select(static node => Task.Run(async () => await node.DisposeAsync())));
        await _services.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }
}
