using Chirps.Engine.Membership;
using Chirps.Node.Credentials;
using Chirps.Node.Links;
using Chirps.Node.Metrics;
using Chirps.Quic;

namespace Chirps.Node;

/// <content>The health of the node, for orchestrator probes and metrics.</content>
public sealed partial class MeshNode
{
    /// <summary>How many protocol periods the loop may be late before the node counts as dead, but at least <see cref="_lagMin"/>: a busy machine is not a failed node.</summary>
    private const int LagPeriodsMax = 20;

    /// <summary>How many seeds a message names.</summary>
    private const int SeedsNamed = 3;

    private static readonly TimeSpan _lagMin = TimeSpan.FromSeconds(5);

    /// <summary>Returns whether the node works and whether it can serve. Cheap and thread-safe.</summary>
    public NodeHealth Health()
    {
        var lag = _loop.Lag;
        var most = _options.SwimSettings.Period * LagPeriodsMax;
        var isAlive = !_loop.HasFailed && lag <= (most > _lagMin ? most : _lagMin);
        var timing = isAlive ? "ok" : $"late by {lag.TotalSeconds:F1} s";
        List<HealthCheck> checks =
        [
            new("loop", isAlive, _loop.HasFailed ? "the membership loop has failed; see the log" : timing),
            JoinedHealth(),
            TransportHealth(),
        ];
        if (!_leaving
            && IsolationDiagnosis.Explain(Membership, () => CertificateText.Validity(Certificates.Material.CertificatePem).Until, _wallClock.GetUtcNow(), _connections.RefusalOf) is { } isolated)
        {
            checks.Add(isolated);
        }

        if (_addressDiagnostics.Health(Membership.Self.Address, _connections.DialedAt) is { } silent)
        {
            checks.Add(silent);
        }

        if (_udp is { } udp)
        {
            checks.Add(udp.Health());
        }

        if (_router.DurableRoute is { } storing)
        {
            checks.Add(storing.Health);
        }

        if (_settings.Differences is { Count: > 0 } differences)
        {
            // The check passes, or a rolling update could never change a setting.
            checks.Add(new("settings", true, string.Join("; ", differences)));
        }

        checks.AddRange(Certificates.Health());
        checks.AddRange(_addedChecks.Select(static check => check()).OfType<HealthCheck>());
        if (_diskWatch.Health is { } disk)
        {
            checks.Add(disk);
        }
        else if (!DataDirectory.HasRoom(_options.Mesh.DataDirectory))
        {
            // The check passes: the node still serves what is stored.
            checks.Add(new("disk", true, $"no space left on the disk of {Path.GetFullPath(_options.Mesh.DataDirectory)}: nothing more can be stored"));
        }

        return new NodeHealth(isAlive, lag, checks);
    }

    private HealthCheck JoinedHealth()
    {
        if (_leaving)
        {
            return new("joined", false, "the node is leaving or has left");
        }

        if (!_loop.Joined.IsCompletedSuccessfully)
        {
            if (_options.Mesh.Seeds.AreInStore && _bootstrap.Recorded is null)
            {
                return new("joined", false, "the seeds have not been read from the store yet");
            }

            var refusal = _bootstrap.Families.SeedProblem ?? _connections.SeedRefusal;
            return new("joined", false, refusal is not null ? $"no seed has answered yet: {refusal}; see the log" : $"no seed has answered yet: {SeedNames()}{OldSeedHint()}");
        }

        if (_loop.Exclusion is not { } exclusion)
        {
            return new("joined", true, "ok");
        }

        if (exclusion.Held.Rank >= MemberStatus.Dead)
        {
            return new("joined", false, $"the other members consider this node {MetricTable.Label(exclusion.Held.Rank.ToString())}; see the log");
        }

        return new("joined", false, $"another process runs under this node's name at {exclusion.Address}");
    }

    /// <summary>Explains a likely cause if this node has no QUIC: seeds of 0.1.0 and 0.2.0 then do not answer at all.</summary>
    private string OldSeedHint()
    {
        var provider = _options.Backends.Quic.Provider;
        var hasQuic = provider == TransportProvider.Auto
            ? QuicTransport.IsProviderSupported(TransportProvider.Ngtcp2) || QuicTransport.IsProviderSupported(TransportProvider.System)
            : provider != TransportProvider.Tcp;
        return hasQuic ? "" : ". Nodes of versions 0.1.0 and 0.2.0 require QUIC, which is not available on this node";
    }

    private string SeedNames()
    {
        var recorded = _bootstrap.Recorded ?? [];
        List<string> seeds = [.. recorded.Select(static address => address.ToString()), .. _options.Mesh.Seeds.Nodes];
        return seeds.Count <= SeedsNamed ? string.Join(", ", seeds) : $"{string.Join(", ", seeds.Take(SeedsNamed))} and {seeds.Count - SeedsNamed} more";
    }

    private HealthCheck TransportHealth()
    {
        if (!_endpoint.IsOpen)
        {
            return new("transport", false, "the QUIC endpoint is closed; see the log");
        }

        return _endpoint.SendProblem is { } problem ? new("transport", false, $"nothing can be sent: {problem}") : new("transport", true, "ok");
    }

    private NodeReadings Readings() => new(
        () => Membership,
        () => _loop.Counters,
        () => Report(subscriptions: []),
        _subscribers.Report,
        () => Interest.Count,
        CountUnknownInterest,
        Health,
        _endpoint.GetStatistics,
        () => [.. _connections.Links.Select(LinkReportOf)],
        () => Streams.Count,
        () => _state.Current,
        () => _loop.Waiting,
        () => _udp?.RateLimited ?? 0,
        () => DataDirectory.FreeBytes(_options.Mesh.DataDirectory));

    /// <summary>Returns the round-trip time to a member; <see langword="null"/> without a connection.</summary>
    internal TimeSpan? RoundTripTo(MemberId member)
    {
        if (member == _claim.Self)
        {
            return TimeSpan.Zero;
        }

        return _connections.TryGetLink(member, out var link) ? link.Connection?.GetStatistics().SmoothedRtt : null;
    }

    private LinkReport LinkReportOf(PeerLink link)
    {
        var connection = link.Connection;
        return new LinkReport(
            connection is { IsOpen: true },
            connection?.IsOutgoing ?? false,
            connection?.Handshake ?? Quic.HandshakeKind.Full,
            connection?.ValidUntil ?? default,
            connection?.GetStatistics() ?? default,
            link.LaneReports())
        {
            Streams = Streams.CountWith(link.Peer),
        };
    }
}
