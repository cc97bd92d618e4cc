using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node.Credentials;
using Chirps.Node.Links;
using Chirps.Node.Udp;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <content>How a node starts.</content>
public sealed partial class MeshNode
{
    /// <summary>The local address of the socket that membership uses.</summary>
    private IPEndPoint MembershipEndPoint => _udp?.LocalEndPoint ?? _endpoint.LocalEndPoint;

    /// <summary>The log of the parts that have no category of their own.</summary>
    internal ILogger Log => _logger;

    /// <inheritdoc cref="StartAsync" />
    internal static MeshNode Start(
        MeshOptions options, IBackendFactory? storing, IMeterFactory meters, ILoggerFactory loggers, TimeProvider wallClock,
        CancellationToken? applicationStarted = null, CancellationToken cancellationToken = default)
    {
        var warmUp = EngineWarmUp.Start();
        loggers = loggers.Guarded();
        var log = loggers.CreateLogger<MeshNode>();
        StoreSeedDefaults.Apply(options);
        if (options.Mesh.TemporaryDirectory is { } temporary)
        {
            LogTemporaryDirectory(log, temporary);
        }

        RunFolder.HideFromGit(options.Mesh.DataDirectory);
        if (!DataDirectory.Check(options.Mesh.DataDirectory))
        {
            LogDiskFull(log, Path.GetFullPath(options.Mesh.DataDirectory));
        }

        var credentials = NodeCredentials.Load(options, wallClock, log, cancellationToken);
        MeshNode node;
        try
        {
            credentials.Claim.WarnIfUnreliable(log);
            OtherNodesData.CheckStart(options.Mesh.DataDirectory, credentials.Claim.Self, log);
            NodeFile.Prepare(options.Mesh.DataDirectory, credentials.Claim.Self, log);
            var keys = UdpMembership.LoadKeys(options, wallClock);
            var beginsMesh = options.Mesh.Seeds.IsEmpty && credentials.Issued?.Provider.Signer is null;
            var standing = new OwnStanding(options, credentials.Claim.Self, beginsMesh, applicationStarted, wallClock);
            standing.Update();

            var former = NodeIdentity.Last(options.Mesh.DataDirectory, credentials.Claim.Self);

            // Stored before anything is sent: if a generation were used twice, other members would take the new process for the old one.
            var (generation, incarnation) = NodeIdentity.Next(options.Mesh.DataDirectory, credentials.Claim.Self, wallClock.GetUtcNow(), problem => LogGenerationNotKept(log, problem));
            node = new MeshNode(options, credentials, standing, generation, incarnation, keys, storing, meters, loggers, wallClock) { FormerStart = former };
        }
        catch (Exception exception)
        {
            credentials.Claim.Dispose();
            if (exception is SocketException)
            {
                var key = options.Swim.Carrier == MembershipCarrier.Udp ? "Chirps:Udp:QuicPort" : "Chirps:Mesh:ListenAddress";
                throw new MeshConfigurationException(key, $"cannot listen on {options.Mesh.ListenAddress}: {exception.Message}", exception);
            }

            throw;
        }

        try
        {
            warmUp.Wait(CancellationToken.None);

            // A node without a host or a backend has no duties, and by default no key-values.
            node.Begin(loggers, announcesDisk: storing is not null || options.Mesh.Disk != DiskKind.Auto);
            applicationStarted?.Register(node.PublishStanding);
            return node;
        }
        catch
        {
            node.DisposeAsync().AsTask().GetAwaiter().GetResult();
            throw;
        }
    }

    private ITransportEndpoint OpenTransport(ILoggerFactory loggers)
    {
        ITransportEndpoint Open(IPEndPoint bind)
            => QuicTransport.Open(TransportOptions(_options, _claim.Self, Certificates.Material, bind) with { BesideWanted = StartStreams }, _connections, loggers);
        return _options.Swim.Carrier == MembershipCarrier.Udp ? Open(new IPEndPoint(ListenAddress.Of(_options).Address, _options.Udp.QuicPort)) : ListenAddress.Bind(_options, Open);
    }

    /// <summary>Returns the address that other members use: the configured one, otherwise that of the membership socket, or of the default route.</summary>
    private MemberAddress AdvertisedAddress()
    {
        var bound = MembershipEndPoint;
        if (_options.Mesh.AdvertiseAddress.Length == 0 || !Endpoints.TryParseAdvertised(_options.Mesh.AdvertiseAddress, out var address))
        {
            var own = Endpoints.IsWildcard(bound.Address) ? DefaultRoute.RequireSource(bound.AddressFamily) : bound.Address;
            return MemberAddress.FromIPEndPoint(new IPEndPoint(own, bound.Port));
        }

        return MemberAddress.FromIPEndPoint(new IPEndPoint(address.Address, address.Port == 0 ? bound.Port : address.Port));
    }

    private void Begin(ILoggerFactory loggers, bool announcesDisk)
    {
        _seedRedial = new SeedRedial(_claim.Self, this, OpenSeedRedialEndpoint, _logger);
        _connections.Start(_endpoint, _seedRedial.Send);

        // Must be the first key-value, and written before the loop runs: when membership uses UDP, other nodes cannot connect to this one without it.
        _loop.TryPost((engine, now) => _udp?.WriteQuicAddress(engine, now));
        _loop.TryPost((engine, now) => WriteInitialState(engine, now, _options.State));
        if (announcesDisk)
        {
            _publishedStanding = default(MemberStanding);
            _standing.Qualified += PublishStanding;
            PublishStanding();
            _loop.TryPost((engine, now) => engine.Set(now, MemberDisk.Key, MemberDisk.Encode(_standing.Disk)));
            PublishSettings();
        }

        _keeper = new IncarnationKeeper(_options.Mesh.DataDirectory, _claim.Self, loggers.CreateLogger<IncarnationKeeper>());
        _loop.SelfChanged = _keeper.Save;
        _loop.GenerationTaken = Renew;
        _bootstrap.Load();
        Certificates.Start(MembershipEndPoint, _bootstrap.IsFirstNode);
        DialFormerMembersOfSigner();
        _bootstrap.Start(_loop, _wallClock);
        _loop.Start();
        _ticker.Start();
        var self = Membership.Self.Address.ToIPEndPoint();
        _addresses = new AddressWatch(self.Address, MembershipEndPoint, SomeMemberAddresses, Moved, loggers.CreateLogger<AddressWatch>());
        _udp?.Start(loggers);
        _router.StoringBackend?.Start();
        if (!_endpoint.Features.HasFlag(TransportFeatures.Datagrams))
        {
            LogLimitedTransport(_endpoint.Provider);
        }

        LogStarted(Membership.Self.Id.ToString(), _options.Mesh.Cluster, _endpoint.LocalEndPoint.ToString(), _endpoint.Provider);
    }

    /// <summary>Any thread. The tick repeats it, in case the loop had no room.</summary>
    private void PublishStanding()
    {
        if (_publishedStanding is not { } published || published == _standing.Current)
        {
            return;
        }

        _loop.TryPost((engine, now) =>
        {
            var current = _standing.Current;
            _publishedStanding = current;
            _ = current == default ? engine.Delete(now, MemberStanding.Key) : engine.Set(now, MemberStanding.Key, current.Encode());
        });
    }

    private void PublishSettings()
    {
        var (node, durable) = (SharedSettings.OfNode(_options), SharedSettings.OfDurable(_options));
        _loop.TryPost((engine, now) => engine.Set(now, SharedSettings.Node, node));
        if (_router.StoringBackend is not null)
        {
            _loop.TryPost((engine, now) => engine.Set(now, SharedSettings.Durable, durable));
        }
    }

    /// <summary>A node that signs is often its own seed. It would then have no peer to ask for revocations until a member calls it, which takes seconds.</summary>
    private void DialFormerMembersOfSigner()
    {
        // With membership over UDP, the stored addresses accept no connections.
        if (_options.Tls.CaKeyPath.Length == 0 || _udp is not null)
        {
            return;
        }

        foreach (var address in _bootstrap.Former.Where(address => address != Membership.Self.Address).Take(EarlyRevocationFetch.PeersMax))
        {
            _connections.Connect(address);
        }
    }

    /// <summary>Switches to a new generation, taken because other members knew a later process of this name. Called on the loop's thread before it sends anything under that generation.</summary>
    private void Renew(Member self)
    {
        _keeper!.SaveNow(self);
        _udp?.Renew(self.Generation);
        _connections.Renew(self.Generation.Value);
    }

    /// <summary>Opens an endpoint like the node's, on any free port and without a log.</summary>
    private ITransportEndpoint OpenSeedRedialEndpoint(ITransportHandler handler)
    {
        return QuicTransport.Open(TransportOptions(_options, _claim.Self, Certificates.Material, new IPEndPoint(ListenAddress.Of(_options).Address, 0)), handler);
    }

    /// <summary>Returns the addresses of a few members, alive ones first.</summary>
    private IEnumerable<IPEndPoint> SomeMemberAddresses()
        => Membership.Members.Where(member => member.Id != Membership.Self.Id).OrderBy(member => member.Status).Take(3).Select(member => member.Address.ToIPEndPoint());

    /// <summary>Announces a new address of this node, and redials the peers that can no longer reach it.</summary>
    private void Moved(IPAddress address)
    {
        _loop.TryPost((engine, now) =>
        {
            engine.Move(now, MemberAddress.FromIPEndPoint(new IPEndPoint(address, engine.Self.Address.Port)));
            _udp?.WriteQuicAddress(engine, now);
        });
        _connections.AddressChanged();
    }

    private static void WriteInitialState(SwimEngine engine, MeshInstant now, StateOptions state)
    {
        foreach (var pair in state.Initial)
        {
            var split = pair.IndexOf('=', StringComparison.Ordinal);
            engine.Set(now, pair[..split], System.Text.Encoding.UTF8.GetBytes(pair[(split + 1)..]));
        }
    }

    private static QuicEndpointOptions TransportOptions(MeshOptions options, MemberId self, TlsMaterial tls, IPEndPoint bind)
    {
        var quic = options.Backends.Quic;
        return new QuicEndpointOptions
        {
            Bind = bind,
            Tls = tls,
            Provider = quic.Provider,
            Resumption = quic.Resumption,
            AddressValidation = quic.AddressValidation,
            Congestion = quic.Congestion,
            UdpPayloadMax = quic.UdpPayloadMax,
            IdleTimeout = quic.IdleTimeout,
            KeepAlive = quic.KeepAlive,
            HandshakeTimeout = quic.HandshakeTimeout,
            ResetSecret = NodeIdentity.ResetSecret(options.Mesh.DataDirectory, self),
        };
    }
}
