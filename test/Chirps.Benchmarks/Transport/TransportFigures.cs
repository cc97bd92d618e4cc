using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Quic;

namespace Chirps.Benchmarks.Transport;

/// <summary>A process that measures the Chirps.Quic library in its folder, one figure for each line of input.</summary>
/// <remarks>Uses only the API of version 0.1.0, so that it runs with any later one.</remarks>
internal sealed class TransportFigures : IDisposable
{
    private const int Small = 64;
    private const int Message = 256;
    private const int EthernetPayload = 1452;
    private const long Mebibyte = 1 << 20;

    private readonly string _directory;
    private readonly TransportPeer _peer;
    private readonly QuicClient _client;
    private readonly QuicClient _ethernet;
    private readonly QuicClient _early;

    private TransportFigures(string directory, TransportPeer peer)
    {
        _directory = directory;
        _peer = peer;
        _client = new QuicClient(directory, peer.Ports.Quic);
        _ethernet = new QuicClient(directory, peer.Ports.Quic, payloadMax: EthernetPayload);
        _early = new QuicClient(directory, peer.Ports.Quic, Resumption.EarlyData);
    }

    public static async Task<int> RunAsync(string directory)
    {
        using var peer = await TransportPeer.StartAsync(directory);
        using var figures = new TransportFigures(directory, peer);
        var (connection, ethernet) = (await figures._client.ConnectAsync(), await figures._ethernet.ConnectAsync());
        await ChildProcess.ServeAsync(
            "ready",
            async name => string.Join(' ', (await figures.Measure(name, connection, ethernet)).Select(figure => figure.ToString("R", CultureInfo.InvariantCulture))));
        return 0;
    }

    public void Dispose()
    {
        _client.Dispose();
        _ethernet.Dispose();
        _early.Dispose();
    }

    private async Task<double[]> Measure(string name, ITransportConnection connection, ITransportConnection ethernet) => name switch
    {
        "echo" or "echo1" => Percentiles(await QuicCases.RoundTrips(connection, Small, 20_000)),
        "messages" => [(await QuicCases.Messages(connection, Message, 1_000_000)).PerSecond],
        "bulk" => [await QuicCases.Bulk(connection, 512 * Mebibyte)],
        "ethernet" => [await QuicCases.Bulk(ethernet, 512 * Mebibyte)],
        "connect" => Percentiles(await _client.TimeConnects(100)),
        "early" => [await EarlyConnects(200)],
        "memory" => [await IdleClient.MeasureAsync("chirps", _directory, 400) / 1024],
        "urgent" => Percentiles(await QuicCases.Urgent(connection, Small, 500, 64 * Mebibyte)),
        _ => throw new ArgumentOutOfRangeException(nameof(name), name, "Unknown figure."),
    };

    private static double[] Percentiles(Latency latency) => [latency.P50, latency.P99];

    /// <returns>How many of these connections, each made right after the one before, could send in their first flight.</returns>
    private async Task<int> EarlyConnects(int count)
    {
        var early = 0;
        await _early.TimeConnect(early: true);
        for (var round = 0; round < count; round++)
        {
            early += (await _early.TimeConnect(early: true)).Kind == HandshakeKind.Early ? 1 : 0;
        }

        return early;
    }
}
