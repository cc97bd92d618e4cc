using System.Diagnostics;
using System.Net;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node.Credentials;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Joins the mesh after a start: through the seeds, and if they do not answer, through the members that the previous process knew.</summary>
internal sealed class Bootstrap(MeshOptions options, MemberId self, ILoggerFactory loggers) : IDisposable
{
    /// <summary>How long the node waits for its seeds before it also contacts the members that it knew before the start.</summary>
    private static readonly TimeSpan _seedsTimeout = TimeSpan.FromSeconds(2);

    private readonly KnownAddresses _known = new(options.Mesh.DataDirectory, self, loggers.CreateLogger<KnownAddresses>());
    private readonly long _started = Stopwatch.GetTimestamp();
    private FormerMembers _former = FormerMembers.None; // until they are contacted
    private SeedWatch? _seeds;
    private volatile bool _hasSignerAnswered;

    /// <summary>The member that has just signed this node's certificate. The seeds may lead only to other new nodes, which would form a second mesh.</summary>
    public SignerContact? Signer { get; init; }

    /// <summary>Called when a seed turns out to be this node.</summary>
    public Action? OnOwnSeed { get; init; }

    /// <inheritdoc cref="AddressFamilies" />
    public AddressFamilies Families { get; } = new(ListenAddress.Of(options).Address, loggers.CreateLogger<AddressFamilies>());

    /// <inheritdoc cref="INodeContext.AwaitsSigner" />
    public bool AwaitsSigner => Signer is not null && !_hasSignerAnswered;

    /// <summary>Whether the node has neither seeds nor former members, and therefore begins a mesh. Valid between <see cref="Load"/> and <see cref="Start"/>.</summary>
    public bool IsFirstNode => options.Mesh.Seeds.IsEmpty && Former.Count == 0;

    /// <summary>The addresses of other nodes that the store has returned last; <see langword="null"/> until it has answered.</summary>
    public IReadOnlyList<MemberAddress>? Recorded { get; private set; }

    /// <summary>The addresses of the members that the previous process knew, alive ones first. Valid between <see cref="Load"/> and <see cref="Start"/>.</summary>
    public IReadOnlyList<MemberAddress> Former => _former.Addresses;

    /// <summary>Reads the members that the previous process has stored.</summary>
    public void Load() => _former = _known.Read();

    /// <summary>Begins to join. Called before the loop starts.</summary>
    public void Start(MeshLoop loop, TimeProvider clock)
    {
        if (Signer is { } signer)
        {
            loop.TryJoin([signer.Address]);
        }

        var seeds = options.Mesh.Seeds;
        if (seeds.AreInStore)
        {
            loop.WaitForRecords();
        }

        if (seeds.Nodes.Count == 0)
        {
            Rejoin(loop);
            return;
        }

        loop.WaitForSeeds();
        _seeds = new SeedWatch([.. seeds.Nodes], Dns.GetHostAddressesAsync, seeds.RefreshInterval, TryJoin, () => loop.View.Members.Count <= 1, clock, loggers.CreateLogger<SeedWatch>());

        bool TryJoin(IReadOnlyList<MemberAddress> addresses)
        {
            Families.CheckSeeds(addresses);
            var own = loop.View.Self.Address.ToIPEndPoint();
            if (!seeds.AreInStore && addresses.Any(address => Endpoints.IsOwn(address.ToIPEndPoint(), own, options.Mesh.AdvertiseAddress)))
            {
                OnOwnSeed?.Invoke();
            }

            if (addresses.Count > 0 && addresses.All(address => address == loop.View.Self.Address))
            {
                // This node is its only seed. It has not joined while the members that it knew may still run.
                Rejoin(loop);
            }

            return loop.TryJoin(addresses);
        }
    }

    /// <inheritdoc cref="INodeContext.JoinRecorded" />
    public void JoinRecorded(MeshLoop loop, IReadOnlyList<MemberAddress> addresses)
    {
        Recorded = addresses;
        loop.TryJoinRecorded(addresses);
    }

    /// <summary>Contacts the former members when the seeds are overdue. Called periodically.</summary>
    public void Tick(MeshLoop loop, IReadOnlyList<NodeStateView> states)
    {
        if (AwaitsSigner && states.Of(Signer!.Id)?.Find(Signers.Key) is not null)
        {
            _hasSignerAnswered = true;
        }

        if (Former.Count > 0 && !loop.Joined.IsCompleted && Stopwatch.GetElapsedTime(_started) > _seedsTimeout)
        {
            Rejoin(loop);
        }
    }

    /// <summary>Stores the addresses of the members for the next start.</summary>
    public void Save(MembershipView view) => _known.Save(view);

    /// <inheritdoc cref="KnownAddresses.SaveIfDue" />
    public void SaveIfDue(MembershipView view) => _known.SaveIfDue(view);

    public void Dispose() => _seeds?.Dispose();

    /// <summary>Contacts the former members, once. Any thread.</summary>
    private void Rejoin(MeshLoop loop)
    {
        var former = Interlocked.Exchange(ref _former, FormerMembers.None);
        if (!loop.TryRejoin(former))
        {
            _former = former;
        }
    }
}
