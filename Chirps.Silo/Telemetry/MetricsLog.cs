using Chirps.Base;
using Chirps.Engine.Membership;
using Chirps.Engine.Wire;
using Chirps.Node;

namespace Chirps.Silo.Telemetry;

/// <summary>Logs the counters of membership periodically; see <see cref="SiloOptions.MetricsLogInterval"/>.</summary>
internal sealed partial class MetricsLog(TimeSpan interval, MeshNode node, TimeProvider time, ILogger<MetricsLog> log) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => LoopGuard.RunAsync("Logging the metrics", RunAsync, log, time, stoppingToken);

    private async Task RunAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(interval, time);
        while (await timer.WaitForNextTickAsync(stopping))
        {
            var members = node.Membership;
            var alive = members.Count(MemberStatus.Alive);
            var suspect = members.Count(MemberStatus.Suspect);
            var dead = members.Count(MemberStatus.Dead);
            var swim = node.SwimCounters;
            var gossip = swim.Sent(MessageKind.Gossip);
            LogMetrics(log, alive, suspect, dead, gossip, swim.PingsSent, swim.ProbesFailed, swim.DatagramsReceived);
        }
    }

    [LoggerMessage(
        5050,
        LogLevel.Information,
        "Members: {Alive} alive, {Suspect} suspect, {Dead} dead. Since the start: {Gossip} gossip datagrams and {Pings} pings sent, {FailedProbes} probes failed, {Received} datagrams received")]
    private static partial void LogMetrics(ILogger logger, int alive, int suspect, int dead, long gossip, long pings, long failedProbes, long received);
}
