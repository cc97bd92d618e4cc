using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter.Checking;
using Chirps.Iggy.Client;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;
using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Silo;
using DemoTools;

namespace Chirps.Tests.Iggy.Moving;

/// <summary><c>chirps iggy check</c>.</summary>
public sealed class CheckCommandTests
{
    [Theory]
    [Trait(TestServer.Trait, "Iggy")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_server_passes_every_step_and_keeps_nothing_of_the_check(bool hasStream)
    {
        await using var server = await TestServer.StartAsync();
        if (hasStream)
        {
            await server.Client.CreateStreamAsync(server.Stream);
        }

        var typed = await CheckAsync(server.Url, "--stream", server.Stream);

        AssertPassed(typed);
        Assert.DoesNotContain(await server.Client.GetStreamsAsync(), stream => stream.Name.StartsWith("chirps.check.", StringComparison.Ordinal));
        Assert.Equal(hasStream ? 0 : null, (await server.Client.GetStreamAsync(server.Stream))?.Topics.Count);
    }

    [Fact]
    public async Task The_classic_protocol_passes_and_the_result_can_be_json()
    {
        await using var server = await ServerKit.StartAsync();

        var typed = await CheckAsync($"{server.Url}?dialect=classic", "--json");

        Assert.Equal(ExitCode.Ok, typed.Code);
        Assert.Contains("""{"check":"groups","outcome":"Ok","detail":"created, listed, joined, read and left","remedy":null}""", typed.Lines.Select(line => line.TrimEnd()));
    }

    [IndependentServerFact]
    [Trait("Group", "processes")]
    public async Task Every_server_of_a_cluster_is_used_although_the_url_names_one()
    {
        await using var cluster = await ImitatedCluster.StartAsync();

        var typed = await CheckAsync(cluster.Url);

        AssertPassed(typed);
        foreach (var address in Enumerable.Range(cluster.Port, 3).Select(port => $"127.0.0.1:{port}"))
        {
            Assert.All(
                [$"server {address}", "send", "read", "offsets"],
                step => Assert.Contains(address, Assert.Single(typed.Lines, line => line.StartsWith($"ok       {step}:", StringComparison.Ordinal)), StringComparison.Ordinal));
        }
    }

    [IndependentServerFact]
    [Trait("Group", "processes")]
    public async Task An_advertised_server_that_cannot_be_reached_fails_the_check()
    {
        await using var cluster = await ImitatedCluster.StartAsync();
        await cluster.RunAsync("stop 2");

        AssertFailed(await CheckAsync(cluster.Url), $"server 127.0.0.1:{cluster.Port + 2}", "advertised_address");
    }

    [Fact]
    public async Task Each_mistake_in_the_url_has_its_remedy()
    {
        await using var server = await ServerKit.StartAsync();
        await using var other = await ServerKit.StartAsync();
        var (address, closed) = (server.Server.LocalEndPoint, $"127.0.0.1:{FreePort.Take()}");

        var wrong = await CheckAsync($"iggy://iggy:wrong-one@{address}");

        AssertFailed(wrong, $"server {address}", "Correct the user name");
        Assert.DoesNotContain("wrong-one", wrong.Output, StringComparison.Ordinal);
        AssertFailed(await CheckAsync($"iggy://{address}"), $"server {address}", "password-file");
        AssertFailed(await CheckAsync($"iggy://iggy:secret@{closed}"), $"server {closed}", "correct host and port");
        AssertFailed(await CheckAsync($"{server.Url},{other.Server.LocalEndPoint}"), "addresses", "Name one server");
        Assert.Equal(ExitCode.Usage, (await CheckAsync("http://127.0.0.1:1")).Code);
    }

    [Fact]
    public async Task An_empty_password_file_is_named()
    {
        await using var server = await ServerKit.StartAsync();
        var file = Path.Combine(server.Options.DataDirectory, "empty-password");
        await File.WriteAllTextAsync(file, "\n");

        var typed = await CheckAsync($"iggy://{server.Server.LocalEndPoint}?password-file={Uri.EscapeDataString(file)}");

        Assert.Contains("empty-password is empty", typed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_certificate_of_a_server_with_tls_is_checked()
    {
        using var key = ECDsa.Create();
        using var made = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var certificate = X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pfx), null);
        await using var server = await ServerKit.StartAsync(options => options with { Tls = () => new SslServerAuthenticationOptions { ServerCertificate = certificate } });
        var (address, authority) = ($"localhost:{server.Server.LocalEndPoint.Port}", Path.Combine(server.Options.DataDirectory, "ca.pem"));
        var url = $"iggy+tls://iggy:{ServerKit.Password}@{address}";

        AssertFailed(await CheckAsync(url), $"server {address}", "Name the authority with ca-file");
        AssertFailed(await CheckAsync($"{url}?ca-file={Uri.EscapeDataString(authority)}"), $"server {address}", "readable PEM file");
        await File.WriteAllTextAsync(authority, certificate.ExportCertificatePem());
        AssertPassed(await CheckAsync($"{url}?ca-file={Uri.EscapeDataString(authority)}"));
    }

    [Fact]
    public async Task A_missing_permission_is_named()
    {
        await using var server = await ServerKit.StartAsync();
        await server.Connect().CreateStreamAsync("chirps");
        await CreateUserAsync(server, "reader", Rights.ReadStreams);

        var typed = await CheckAsync($"iggy://reader:password@{server.Server.LocalEndPoint}");

        AssertFailed(typed, "create topic", "permission manage_topics");
    }

    /// <summary>Iggy 0.9 resets such a connection.</summary>
    [Fact]
    public async Task Tls_on_a_plain_port_that_resets_the_connection_is_explained_by_the_check_and_by_the_client()
    {
        await using var server = await ServerKit.StartAsync();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var ended = new CancellationTokenSource();
        var accepting = ResetTlsAsync(listener, server.Server.LocalEndPoint, ended.Token);

        // The explanation needs the answer to a ping. The command waits only three seconds for it, and has no option for that.
        var options = IggyClientOptions.FromUrl($"iggy+tls://iggy:secret@{listener.LocalEndpoint}") with { DetectionPatience = Node.MeshFixture.WaitTimeout };
        var results = new List<CheckResult>();

        Assert.False(await new ServerCheck(options, "chirps", results.Add).RunAsync(CancellationToken.None));
        var failed = Assert.Single(results);
        Assert.Equal(($"server {listener.LocalEndpoint}", CheckOutcome.Failed), (failed.Check, failed.Outcome));
        Assert.Contains("does not use TLS: write iggy://", failed.Remedy, StringComparison.Ordinal);
        await using var client = new IggyClient(options);
        _ = client.ConnectAsync(ended.Token).AsTask().ContinueWith(static connecting => connecting.Exception, TaskScheduler.Default);
        await Node.MeshFixture.Eventually("the client has failed", () => client.LastFailure is not null);
        Assert.Contains("does not use TLS: write iggy://", client.LastFailure!.Message, StringComparison.Ordinal);

        // The proxy ends first, because a client that is closed while it connects resets the connection.
        await ended.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => accepting);
    }

    private static Task<Typed> CheckAsync(params string[] arguments) => RunningSilo.TypeAsync(CancellationToken.None, ["iggy", "check", .. arguments]);

    private static void AssertPassed(Typed typed)
    {
        Assert.True(typed.Code == ExitCode.Ok, typed.Output + typed.Error);
        Assert.All(["create topic", "change topic", "send", "read", "offsets", "groups"], step => Assert.Contains($"ok       {step}: ", typed.Output, StringComparison.Ordinal));
    }

    private static void AssertFailed(Typed typed, string step, string remedy)
    {
        Assert.True(typed.Code == ExitCode.Negative, typed.Output + typed.Error);
        var failed = Assert.Single(typed.Lines.Index(), line => line.Item.StartsWith("FAILED", StringComparison.Ordinal));
        Assert.StartsWith($"FAILED   {step}: ", failed.Item, StringComparison.Ordinal);
        Assert.Contains(remedy, typed.Lines[failed.Index + 1], StringComparison.Ordinal);
    }

    private static async Task CreateUserAsync(ServerKit server, string name, Rights rights)
    {
        byte[] permissions = [.. Enumerable.Range(0, 10).Select(bit => rights.HasFlag((Rights)(1 << bit)) ? (byte)1 : (byte)0), 0];
        using var request = new WireBuffer();
        new CreateUserRequest(name, "password", 1, permissions).Write(request, ClassicDialect.Instance.Bodies);
        using var peer = new RawPeer(server.Server.LocalEndPoint);
        peer.Send(RawPeer.Login);
        await peer.ReceiveAsync();
        peer.Send(RawPeer.Request((uint)IggyCommand.CreateUser, request.Span.ToArray()));
        Assert.Equal(IggyStatus.Ok, (IggyStatus)(await peer.ReceiveAsync()).Status);
    }

    /// <summary>Resets connections that start with a TLS handshake, and forwards the others.</summary>
    private static async Task ResetTlsAsync(TcpListener listener, IPEndPoint server, CancellationToken ended)
    {
        const byte Handshake = 22;
        while (true)
        {
            using var near = await listener.AcceptSocketAsync(ended);
            var first = new byte[1];
            if (await near.ReceiveAsync(first, SocketFlags.Peek, ended) == 0 || first[0] == Handshake)
            {
                near.Close(timeout: 0);
                continue;
            }

            using var far = new TcpClient();
            await far.ConnectAsync(server, ended);
            using var stream = new NetworkStream(near);
            await Task.WhenAny(stream.CopyToAsync(far.GetStream(), ended), far.GetStream().CopyToAsync(stream, ended));
        }
    }
}
