using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Node;
using Xunit.Abstractions;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>Many nodes use one signer at the same time. It runs alone, because they have only 20 seconds to renew.</summary>
[NeedsQuic]
[Collection(TimingGroup.Name)]
public sealed class ThirtyNodesTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Topic = "ring";

    private readonly InvitedMesh _mesh = new();
    private readonly string _address = MeshFixture.ReservedAddress();
    private TimeSpan _lifetime;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    /// <summary>A minute is the shortest lifetime that the configuration allows.</summary>
    [Theory]
    [InlineData(1)]
    [Expects(LogEvent.CertificateExpiresSoon, LogEvent.WaitingForCertificate, LogEvent.NoSignerForRenewal)]
    public async Task Thirty_nodes_join_at_once_and_renew_while_the_signer_restarts_without_losing_a_message(int minutes)
    {
        _lifetime = TimeSpan.FromMinutes(minutes);
        var signer = await StartSignerAsync();
        var (invitation, started) = (_mesh.Invite(signer, DateTimeOffset.UtcNow), Stopwatch.GetTimestamp());
        var nodes = await Task.WhenAll(Enumerable.Range(0, 30).Select(number => _mesh.StartAsync($"worker-{number}", options => Configure(options).Invitation = invitation, _address)));
        await InvitedMesh.KnowEachOther([signer, .. nodes]);
        output.WriteLine($"Joined after {Stopwatch.GetElapsedTime(started).TotalSeconds:F1} s");
        var ends = Array.ConvertAll(nodes, static node => CertificateText.Validity(node.Certificates.Material.CertificatePem).Until);
        using var stopping = new CancellationTokenSource();
        var subscriptions = Array.ConvertAll(nodes, static node => node.Subscribe(Topic));
        var problems = new ConcurrentQueue<string>();
        var sending = Task.WhenAll(nodes.Select((node, index) => SendAsync(node, nodes[(index + 1) % nodes.Length], subscriptions[(index + 1) % nodes.Length], problems, stopping.Token)));

        // The signer restarts when the first nodes are due, and signs nothing for some seconds.
        var due = ends.Min() - (_lifetime / 3);
        await UntilAsync(due.AddSeconds(-3));
        await InvitedMesh.StopAsync(signer);
        await UntilAsync(due);
        signer = await StartSignerAsync();

        // The first certificates have expired, and connections that still used them are closed.
        await UntilAsync(ends.Max() + signer.Options.Tls.RenewWithin + TimeSpan.FromSeconds(1));
        await stopping.CancelAsync();
        output.WriteLine($"{(await sending).Sum()} messages");
        Assert.Empty(problems);
        Assert.All(nodes, static node => Assert.True(CertificateText.Validity(node.Certificates.Material.CertificatePem).Until > DateTimeOffset.UtcNow));
        await InvitedMesh.KnowEachOther([signer, .. nodes]);
    }

    private TlsOptions Configure(MeshOptions options)
    {
        // All nodes share the processors, so a slow answer is neither a failure nor a reason to try TCP as well.
        options.Backends.Quic.Provider = TransportProvider.Ngtcp2;
        options.Backends.Quic.HandshakeTimeout = TimeSpan.FromSeconds(20);
        options.Swim.Profile = SwimProfile.Wan;
        options.Tls.CertificateLifetime = _lifetime;
        options.Tls.RenewWithin = TimeSpan.FromSeconds(30);
        return options.Tls;
    }

    private static async Task UntilAsync(DateTimeOffset time)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (DateTimeOffset.UtcNow < time)
        {
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Sends numbered messages, and checks that each arrives once and in order.</summary>
    private static async Task<int> SendAsync(MeshNode from, MeshNode to, MeshSubscription received, ConcurrentQueue<string> problems, CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var number = 0;
        for (; !stopping.IsCancellationRequested; number++)
        {
            var result = await from.SendAsync(to.Membership.Self.Id, BitConverter.GetBytes(number), Profile.Control, Topic, cancellationToken: CancellationToken.None);
            using var message = received.Messages.TryRead(out var one) ? one : null;
            if (result.Outcome != Outcome.Delivered || message is null || BitConverter.ToInt32(message.Payload.Span) != number)
            {
                problems.Enqueue($"{from.Membership.Self.Id}, message {number}: {result.Outcome} {result.Reason}");
            }

            await timer.WaitForNextTickAsync(CancellationToken.None);
        }

        return number;
    }

    private Task<MeshNode> StartSignerAsync() => _mesh.StartAsync("node-1", options => (Configure(options).CaKeyPath, options.Mesh.ListenAddress) = (_mesh.KeyPath, _address));
}
