using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Credentials;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.Quic;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Streams;

/// <summary>Byte streams survive changes of certificates, connections and paths.</summary>
public sealed class StreamChangesTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-streams-").FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _hosts.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_stream_survives_the_expiration_of_its_certificates_if_there_are_new_ones()
    {
        var years = TimeSpan.FromDays(3650);
        var store = AuthorityStore.Create(Path.Combine(_directory, "authority"), "root", years, replace: false);
        var files = new NodeFiles(Path.Combine(_directory, "authority"), _directory);
        string[] names = ["a", "b"];
        store.IssueFiles([.. names.Select(static name => new NodeRequest("chirps", name, TimeSpan.FromDays(10), ExtraNames.None))], replace: false);
        Array.ForEach(names, files.Distribute);
        var clock = new ShiftedClock();
        var (a, b) = await StartPairAsync((name, options) => options.Tls = files.Of(name), clock);
        using var accepting = Echo(b);
        await using var stream = await a.OpenStreamAsync(b.Self.Id, "echo");
        await ExchangeAsync(stream);

        store.Reissue(names, TimeSpan.FromDays(30));
        Array.ForEach(names, files.Distribute);
        await MeshFixture.Eventually(
            "both nodes have the new certificates",
            () => new[] { a, b }.All(static mesh => NodeOf(mesh).Metrics.ToPrometheusText().Contains("chirps_tls_reloads_total{result=\"ok\"} 1", StringComparison.Ordinal)));
        clock.Shift = TimeSpan.FromDays(15);

        await MeshFixture.Eventually("the nodes have proven themselves on another connection", () => NodeOf(a).Streams.Connections == 2);
        await ExchangeAsync(stream);
    }

    [Fact]
    public async Task A_stream_ends_when_a_certificate_has_expired_and_is_not_replaced()
    {
        var clock = new ShiftedClock();
        var (a, b) = await StartPairAsync(static (_, options) => options.Tls.RenewWithin = TimeSpan.FromMilliseconds(100), clock);
        using var accepting = Echo(b);
        await using var stream = await a.OpenStreamAsync(b.Self.Id, "echo");
        await ExchangeAsync(stream);

        clock.Shift = TimeSpan.FromDays(36500);

        var error = await Assert.ThrowsAsync<MeshStreamException>(() => stream.ReadAsync(new byte[1]).AsTask().WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal(MeshStreamFailure.NodeGone, error.Failure);
        Assert.Contains("a certificate of the connection has expired", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Both_nodes_may_open_streams_at_the_same_moment()
    {
        var (a, b) = await StartPairAsync();
        using var atA = Echo(a);
        using var atB = Echo(b);

        var streams = await Task.WhenAll(Enumerable.Range(0, 20).Select(number => number % 2 == 0 ? a.OpenStreamAsync(b.Self.Id, "echo") : b.OpenStreamAsync(a.Self.Id, "echo")));

        await Task.WhenAll(streams.Select(ExchangeAsync));
        Assert.InRange(NodeOf(a).Streams.Connections, 1, 2);
        Array.ForEach(streams, static stream => stream.Dispose());
    }

    [Fact]
    public async Task A_node_that_cannot_be_reached_is_asked_to_dial()
    {
        using var silent = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var (a, b) = await StartPairAsync((name, options) => options.Mesh.AdvertiseAddress = name == "b" ? silent.Client.LocalEndPoint!.ToString()! : "");
        using var accepting = Echo(b);

        await using var stream = await a.OpenStreamAsync(b.Self.Id, "echo");

        await ExchangeAsync(stream);
    }

    [Fact]
    public async Task Streams_carry_all_bytes_over_a_path_that_loses_packets()
    {
        // The relay needs the port of b, and b the port of the relay.
        var port = DemoTools.FreePort.Take();
        using var relay = new LossyRelay(new IPEndPoint(IPAddress.Loopback, port), loss: 0.02, seed: 7);
        var (a, b) = await StartPairAsync((name, options) =>
        {
            if (name == "b")
            {
                (options.Mesh.ListenAddress, options.Mesh.AdvertiseAddress) = ($"127.0.0.1:{port}", relay.EndPoint.ToString());
            }
        });
        using var accepting = b.AcceptStreams("hash", static async (stream, lost) => await stream.WriteAsync(await SHA256.HashDataAsync(stream, lost), lost));
        var data = RandomNumberGenerator.GetBytes(3_000_000);

        await using var stream = await a.OpenStreamAsync(b.Self.Id, "hash");
        await stream.WriteAsync(data);
        stream.CompleteWrites();

        var hash = new byte[32];
        await stream.ReadExactlyAsync(hash).AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(SHA256.HashData(data), hash);
    }

    [Fact]
    public async Task Streams_run_over_IPv6()
    {
        var (a, b) = await StartPairAsync(static (_, options) => options.Mesh.ListenAddress = "[::1]:0");
        using var accepting = Echo(b);

        await using var stream = await a.OpenStreamAsync(b.Self.Id, "echo");

        await ExchangeAsync(stream);
    }

    private static IDisposable Echo(IMesh mesh) => mesh.AcceptStreams("echo", static (stream, lost) => stream.CopyToAsync(stream, lost));

    private static async Task ExchangeAsync(MeshStream stream)
    {
        var sent = RandomNumberGenerator.GetBytes(100);
        await stream.WriteAsync(sent);
        var received = new byte[sent.Length];
        await stream.ReadExactlyAsync(received).AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(sent, received);
    }

    private static MeshNode NodeOf(IMesh mesh) => ((Chirps.Hosting.Mesh)mesh).Node;

    private async Task<(IMesh A, IMesh B)> StartPairAsync(Action<string, MeshOptions>? configure = null, TimeProvider? clock = null)
    {
        var meshes = new List<IMesh>();
        foreach (var name in (string[])["a", "b"])
        {
            var host = await _hosts.StartHostAsync(name, services => services.AddSingleton(clock ?? TimeProvider.System), options => configure?.Invoke(name, options));
            meshes.Add(host.Services.GetRequiredService<IMesh>());
        }

        await MeshFixture.Eventually("both know each other", () => meshes.All(static mesh => mesh.Members.Count(static member => member.State == MemberState.Alive) == 2));
        return (meshes[0], meshes[1]);
    }

    /// <summary>The machine's time plus an offset that the test sets.</summary>
    private sealed class ShiftedClock : TimeProvider
    {
        private long _shift;

        public TimeSpan Shift
        {
            set => Interlocked.Exchange(ref _shift, value.Ticks);
        }

        public override DateTimeOffset GetUtcNow() => System.GetUtcNow() + TimeSpan.FromTicks(Interlocked.Read(ref _shift));
    }
}
