using System.Globalization;
using Chirps.Benchmarks.Loopback;

namespace Chirps.Benchmarks.Transport;

/// <summary>A process that measures one connection to a server. It accepts the same commands as the programs of <see cref="PeerComparison"/>, and answers like them.</summary>
internal static class TransportClient
{
    private const int Small = 64;
    private const int Message = 256;

    /// <param name="directory">The folder with the certificates.</param>
    /// <param name="port">The server's port on loopback.</param>
    /// <param name="payloadMax">The largest UDP payload.</param>
    /// <param name="inline">Whether the client's code runs on the endpoint's thread.</param>
    public static async Task<int> RunAsync(string directory, int port, int payloadMax, bool inline)
    {
        using var client = new QuicClient(directory, port, payloadMax: payloadMax);
        var connection = await client.ConnectAsync();
        await ChildProcess.ServeAsync("ready", async line =>
        {
            var words = line.Split(' ');
            var count = long.Parse(words[1], CultureInfo.InvariantCulture);
            return words[0] switch
            {
                "rtt" => Print(await QuicCases.RoundTrips(connection, Small, (int)count, inline)),
                "msg" => Print((await QuicCases.Messages(connection, Message, (int)count, inline)).PerSecond / 1000),
                "bulk" => Print(await QuicCases.Bulk(connection, count, inline)),
                "conn" => Print(await client.TimeConnects((int)count)),
                _ => throw new ArgumentOutOfRangeException(nameof(line), line, "Unknown command."),
            };
        });
        return 0;
    }

    private static string Print(Latency latency) => $"{Print(latency.P50)} {Print(latency.P99)}";

    private static string Print(double figure) => figure.ToString("F1", CultureInfo.InvariantCulture);
}
