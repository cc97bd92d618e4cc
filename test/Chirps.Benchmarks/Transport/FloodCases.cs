using Chirps.Benchmarks.Loopback;
using Chirps.Quic;

namespace Chirps.Benchmarks.Transport;

/// <summary>The effect of floods on connected peers: their round trips alone, under random datagrams, and under handshakes of an untrusted authority.</summary>
internal sealed class FloodCases(GoalTable table, ITransportConnection connection, int port, int size, int count)
{
    public async Task RunAsync()
    {
        var alone = await QuicCases.RoundTrips(connection, size, count);
        var (datagrams, packets) = await Under(Flood.Datagrams);
        var (handshakes, dials) = await Under(Flood.Handshakes);
        table.Section($"Round trip of {size} bytes between connected peers while a stranger floods the server, microseconds ({count} each)");
        table.Figure("alone", $"p50 {alone.P50,7:F1}  p99 {alone.P99,7:F1}");
        table.Figure("under random datagrams", $"p50 {datagrams.P50,7:F1}  p99 {datagrams.P99,7:F1}   {datagrams.P50 / alone.P50,5:F2} x alone   {packets / 1000} k datagrams");
        table.Figure("under handshakes of a foreign authority", $"p50 {handshakes.P50,7:F1}  p99 {handshakes.P99,7:F1}   {handshakes.P50 / alone.P50,5:F2} x alone   {dials} dials");
    }

    private async Task<(Latency RoundTrips, long Sent)> Under(Func<int, CancellationToken, long> flood)
    {
        using var stop = new CancellationTokenSource();
        var flooding = Task.Factory.StartNew(() => flood(port, stop.Token), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var figure = await QuicCases.RoundTrips(connection, size, count);
        await stop.CancelAsync();
        return (figure, await flooding);
    }
}
