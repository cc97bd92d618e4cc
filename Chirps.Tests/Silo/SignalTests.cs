using System.Net;
using System.Net.Sockets;
using System.Text;
using Chirps.Node.Credentials;
using Chirps.Tests.Credentials.Invitations;
using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>How the process ends after a signal.</summary>
[NeedsLinux]
[Trait("Group", "faults")]
public sealed class SignalTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-signal-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("TERM")]
    [InlineData("INT")]
    [InlineData("HUP")]
    public async Task A_stopped_node_exits_after_it_has_left_the_mesh(string signal)
    {
        // The only other member is frozen, so leaving takes the whole timeout, which is longer than the default shutdown time of the command-line library.
        using var node = Start("a", "--Chirps:Swim:LeaveTimeout=4s");
        using var other = Start("b", $"--seed={(await node.ReadyAsync())["mesh"]}");
        using var http = new HttpClient { BaseAddress = new Uri((await other.ReadyAsync())["http"]) };
        await MeshFixture.Eventually("they know each other", async () => (await http.GetAsync("/readyz")).IsSuccessStatusCode);
        await other.SignalAsync("STOP");

        await node.SignalAsync(signal);

        Assert.Equal(0, await node.ExitCodeAsync());
    }

    /// <summary>The node joins long before the silo around it has started.</summary>
    [Fact]
    public async Task A_node_stopped_during_its_start_leaves_the_mesh()
    {
        using var other = Start("b");
        var ready = await other.ReadyAsync();
        using var http = new HttpClient { BaseAddress = new Uri(ready["http"]) };
        using var node = Start("a", $"--seed={ready["mesh"]}");
        await MeshFixture.Eventually("it has joined", async () => await StateAsync() == "Alive");

        await node.SignalAsync("TERM");

        Assert.Equal(0, await node.ExitCodeAsync());
        Assert.DoesNotContain("Unhandled exception", node.Printed, StringComparison.Ordinal);
        Assert.Equal("Left", await StateAsync());

        async Task<string?> StateAsync()
        {
            using var reply = System.Text.Json.JsonDocument.Parse(await http.GetStringAsync("/membership"));
            return reply.RootElement.GetProperty("members")
                .EnumerateArray()
                .Where(static member => member.GetProperty("id").GetString() == "a")
                .Select(static member => member.GetProperty("state").GetString())
                .SingleOrDefault();
        }
    }

    [Fact]
    public async Task A_node_that_waits_for_its_certificate_can_be_stopped()
    {
        await using var mesh = new InvitedMesh();
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var line = InvitationLine.Create(mesh.Authority, InvitedMesh.Cluster, ["a"], null, null, "", [silent.LocalEndpoint.ToString()!], DateTimeOffset.UtcNow).Line;
        using var node = Start("a", $"--Chirps:Mesh:Cluster={InvitedMesh.Cluster}", $"--Chirps:Tls:Invitation={line}");
        using var asked = await silent.AcceptSocketAsync().WaitAsync(MeshFixture.WaitTimeout);

        await node.SignalAsync("TERM");

        Assert.Equal(0, await node.ExitCodeAsync());
        Assert.DoesNotContain("Exception", node.Printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_service_manager_is_notified_when_the_node_is_ready_while_it_works_and_when_it_stops()
    {
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        var path = Path.Combine(_directory, "notify");
        manager.Bind(new UnixDomainSocketEndPoint(path));
        using var node = new ProgramProcess(
            _directory,
            new Dictionary<string, string?> { ["NOTIFY_SOCKET"] = path, ["WATCHDOG_USEC"] = "300000" },
            ["run", .. SiloUnderTest.Arguments("a", _directory)]);

        Assert.StartsWith("READY=1\nSTATUS=node a at 127.0.0.1:", await Next(), StringComparison.Ordinal);
        Assert.Equal("WATCHDOG=1", await Next());
        await node.SignalAsync("TERM");
        string last;
        do
        {
            last = await Next();
        }
        while (last == "WATCHDOG=1");
        Assert.StartsWith("STOPPING=1\n", last, StringComparison.Ordinal);
        Assert.Equal(0, await node.ExitCodeAsync());

        async Task<string> Next()
        {
            using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
            var message = new byte[256];
            return Encoding.UTF8.GetString(message, 0, await manager.ReceiveAsync(message, timeout.Token));
        }
    }

    private ProgramProcess Start(string name, params string[] more)
        => new(_directory, null, ["run", .. SiloUnderTest.Arguments(name, _directory), "--Chirps:Swim:SuspicionMin=20s", .. more]);
}
