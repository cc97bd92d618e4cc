using System.Diagnostics.Metrics;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chirps.Faults;

/// <summary>Records what monitoring would see of this node: readiness, members, counters and processor time. Starts after the workloads.</summary>
public sealed class StatusReporter(Worker worker, IMesh mesh, HealthCheckService health, IHostApplicationLifetime lifetime) : BackgroundService
{
    private const string ConnectionCounter = "chirps.transport.connections.opened";

    private static readonly string[] _lossCounters = ["chirps.message.drops", "chirps.handler.failures", "chirps.outbox.refused", "chirps.raft.message.drops"];

    private Dictionary<string, long> _losses = [];
    private long _connections;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var counters = Listen();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        await mesh.SetStateAsync(Worker.StartedKey, worker.Name, cancellationToken: stoppingToken);
        do
        {
            (_losses, _connections) = ([], 0);
            counters.RecordObservableInstruments();
            var report = await health.CheckHealthAsync(stoppingToken);
            var isReady = lifetime.ApplicationStarted.IsCancellationRequested && report.Status != HealthStatus.Unhealthy;
            var members = mesh.Members.Where(static member => member.State is MemberState.Alive or MemberState.Suspect).Select(ProcessOf);
            worker.Record(new Status(isReady, report.Entries["chirps"].Description ?? "", [.. members], _connections, _losses, Environment.CpuUsage.TotalTime.TotalSeconds));
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    private string ProcessOf(MemberInfo member) => mesh.TryGetState<string>(member.Id, Worker.StartedKey, out var process) ? process : member.Id.Value;

    private MeterListener Listen()
    {
        var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Name == ConnectionCounter || _lossCounters.Contains(instrument.Name))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
        {
            if (instrument.Name == ConnectionCounter)
            {
                _connections += value;
            }
            else if (value > 0)
            {
                var reason = tags.ToArray().FirstOrDefault(static tag => tag.Key == "reason").Value;
                _losses[$"{instrument.Name} {reason}"] = value;
            }
        });
        listener.Start();
        return listener;
    }
}
