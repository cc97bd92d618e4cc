using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests;

/// <content>The loss counters of nodes.</content>
public sealed partial class WarningWatch
{
    private readonly ConcurrentDictionary<MeshNode, ConcurrentDictionary<string, string>> _counted = new();

    /// <summary>Watches the log of a host, and the loss counters of its node once it has started.</summary>
    public void Watch(IServiceCollection services)
        => services.AddSingleton<ILoggerProvider>(this).AddSingleton<IHostedService>(provider => new NodeStart(this, provider));

    /// <summary>Watches the loss counters of a node.</summary>
    public void Watch(MeshNode node) => _counted[node] = [];

    /// <summary>Matches the loss counters that are not zero. Packets that membership or the transport discard are no losses: their protocols repeat them.</summary>
    [GeneratedRegex(@"^chirps_(?<counter>message_drops|raft_message_drops|udp_packets_dropped)_total(?:\{reason=""(?<reason>\w+)""\})? (?<count>[1-9]\d*)$", RegexOptions.Multiline)]
    private static partial Regex Losses();

    partial void ReadLosses()
    {
        foreach (var (node, counted) in _counted)
        {
            foreach (var loss in Losses().Matches(node.Metrics.ToPrometheusText()).Select(static match => match.Groups))
            {
                var (name, count) = ($"{loss["counter"]}:{loss["reason"]}".TrimEnd(':'), loss["count"].Value);
                if (counted.GetValueOrDefault(name) != count && !_isTearingDown)
                {
                    _seen.Enqueue((name, $"{node.Membership.Self.Id} has counted {count}"));
                }

                counted[name] = count;
            }
        }
    }

    private sealed class NodeStart(WarningWatch watch, IServiceProvider services) : IHostedLifecycleService
    {
        public Task StartedAsync(CancellationToken cancellationToken)
        {
            if (services.GetService<MeshNode>() is { } node)
            {
                watch.Watch(node);
            }

            return Task.CompletedTask;
        }

        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
