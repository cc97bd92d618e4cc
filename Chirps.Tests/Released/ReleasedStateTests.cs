using System.Collections.Concurrent;
using System.Text;
using Chirps.Consensus;
using Chirps.Engine.Membership;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Released;

/// <summary>
/// Opens the leases, agreed values, group progress and invited certificates that releases stored. <c>s1</c> is a single node. <c>c1</c> signs certificates with
/// the authority in <c>certs</c>; <c>c2</c> and <c>c3</c> joined with an invitation, and <c>c3</c> was revoked.
/// </summary>
[Trait("Group", "releases")]
public sealed class ReleasedStateTests : IAsyncLifetime
{
    private const string Archive = "data/consensus-and-certificates.tar.gz";

    private readonly MeshFixture _mesh = new();
    private IHost? _host;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_host is not null)
        {
            await _host.StopAsync();
            _host.Dispose();
        }

        await _mesh.DisposeAsync();
    }

    [Theory]
    [InlineData("0.3", 1798247247774600)]
    [InlineData("0.4", 1798380268514168)]
    [InlineData("0.5", 1798595153654989)]
    [InlineData("0.6", 1799071247796349)]
    public async Task The_next_holder_of_a_lease_gets_a_higher_fence_from_the_stored_group(string release, long lastFence)
    {
        var services = await StartSingleNodeAsync(release);

        await using var lease = await services.GetRequiredService<ILeases>().AcquireAsync("nightly").WaitAsync(MeshFixture.WaitTimeout);

        // A new group would begin at the current time in microseconds, far above this range.
        Assert.InRange(lease.Fence, lastFence + 1, lastFence + 1000);
    }

    [Theory]
    [InlineData("0.3", 1798247247774603)]
    [InlineData("0.4", 1798380268514171)]
    [InlineData("0.5", 1798595153654992)]
    [InlineData("0.6", 1799071247796352)]
    public async Task An_agreed_value_keeps_its_content_and_its_version(string release, long storedVersion)
    {
        var services = await StartSingleNodeAsync(release);

        var (value, version) = await services.GetRequiredService<IAgreedValues>().ReadAsync("limits").WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(("""{"größe":200}""", storedVersion), (Encoding.UTF8.GetString(value.Span), version));
    }

    /// <summary>The group had handled 17 of 20 messages, and was stopped while it retried <c>job-7</c>.</summary>
    [Theory]
    [InlineData("0.3")]
    [InlineData("0.4")]
    [InlineData("0.5")]
    [InlineData("0.6")]
    public async Task A_group_gets_only_its_unfinished_messages_and_continues_to_count_attempts(string release)
    {
        var services = await StartSingleNodeAsync(release);
        var handled = new ConcurrentQueue<(string Job, bool IsRetry)>();

        using var workers = services.GetRequiredService<IMesh>().Consume<string>("jobs", "workers", (job, message, _) =>
        {
            handled.Enqueue((job, message.Attempt > 1));
            return default;
        });

        var channels = services.GetRequiredService<IDurableChannels>();
        await MeshFixture.Eventually("three jobs are handled", () => handled.Count >= 3);
        await MeshFixture.Eventually(
            "the group has no lag",
            async () => (await channels.LagAsync("jobs")).Any(static reader => reader.Consumer.Contains("workers", StringComparison.Ordinal) && reader.Lag == 0));
        Assert.Equal([("job-7", true), ("job-12", false), ("job-17", false)], handled);
    }

    [Theory]
    [InlineData("0.3")]
    [InlineData("0.4")]
    [InlineData("0.5")]
    [InlineData("0.6")]
    [Expects(LogEvent.PeerRefused, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task An_invited_node_joins_with_its_stored_certificate_and_a_revoked_one_stays_refused(string release)
    {
        await ReleasedVersion.Of(release).UnpackAsync(Archive, _mesh.Directory);
        var signing = Options("c1");
        signing.Tls.CaKeyPath = Path.Combine(_mesh.Directory, "certs", "ca.key");
        var signer = await _mesh.StartAsync(signing);

        var invited = await _mesh.StartAsync(Options("c2", signer.Membership.Self.Address.ToString()));

        await MeshFixture.Eventually("c2 is a member", () => signer.Membership.Count(MemberStatus.Alive) == 2);
        using var revoked = new RawPeer(StoredCredentials.Read(StoredCredentials.PathOf(Path.Combine(_mesh.Directory, "c3"), "c3"))!.Material);
        revoked.Dial(signer);
        Assert.Equal(PeerRefusal.Revoked, (await revoked.Closed).Refusal);
        Assert.True(invited.Certificates.Material.Revoked.ContainsKey("c3"));
    }

    private MeshOptions Options(string name, params string[] seeds)
    {
        var options = _mesh.Options(name, seeds);
        options.Mesh.DataDirectory = Path.Combine(_mesh.Directory, name);

        // The addresses of its former members may belong to other programs on this machine.
        File.Delete(Path.Combine(options.Mesh.DataDirectory, $"members-{name}"));
        return options;
    }

    private async Task<IServiceProvider> StartSingleNodeAsync(string release)
    {
        await ReleasedVersion.Of(release).UnpackAsync(Archive, _mesh.Directory);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddChirps(Options("s1")).AddChirpsConsensus();
        _host = builder.Build();
        await _host.StartAsync();
        return _host.Services;
    }
}
