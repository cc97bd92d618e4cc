using System.Net;
using System.Numerics;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node.Credentials;

namespace Chirps.Node;

/// <summary>Checks what must hold between options, beyond the limits of each.</summary>
internal static class MeshOptionsValidator
{
    private static readonly string[] _backends = [MessageSender.BackendName, IggyOptions.BackendName];

    public static IEnumerable<(string Key, string Problem)> Problems(MeshOptions options)
        =>
        [
            .. Mesh(options),
            .. Labels(options.Mesh),
            .. Secrets(options.Tls),
            .. Tls(options),
            .. Quic(options.Backends.Quic),
            .. Iggy(options.Backends.Iggy),
            .. Postgres(options.Backends),
            .. Routes(options.Routes),
            .. Limits(options.Limits),
            .. Udp(options),
            .. Swim(options),
            .. State(options.State),
            .. options.Raft.Problems(),
        ];

    private static IEnumerable<(string, string)> Mesh(MeshOptions options)
    {
        var mesh = options.Mesh;
        if (!MemberId.TryParse(mesh.Cluster, out _))
        {
            yield return ("Chirps:Mesh:Cluster", $"'{mesh.Cluster}' is not a valid name: {NameRule}");
        }

        if (mesh.NodeId.Length > 0 && !MemberId.TryParse(mesh.NodeId, out _))
        {
            yield return ("Chirps:Mesh:NodeId", $"'{mesh.NodeId}' is not a valid name: {NameRule}");
        }

        if (mesh.ManagementAddress.Length > 0 && !(IPEndPoint.TryParse(mesh.ManagementAddress, out var management) && management.Port > 0))
        {
            yield return (NodeOptions.ManagementAddressKey, $"'{mesh.ManagementAddress}' is not an address with a port: use ip:port, for example 0.0.0.0:8558");
        }

        if (!Endpoints.TryParse(mesh.ListenAddress, out var listen))
        {
            yield return ("Chirps:Mesh:ListenAddress", $"'{mesh.ListenAddress}' is not an address: use ip:port, for example 127.0.0.1:42000 or [::1]:42000");
            yield break;
        }

        var needsAdvertised = Endpoints.IsWildcard(listen.Address) && !mesh.Seeds.AreInStore;
        if (mesh.AdvertiseAddress.Length > 0 ? !Endpoints.TryParseAdvertised(mesh.AdvertiseAddress, out _) : needsAdvertised)
        {
            yield return (
                "Chirps:Mesh:AdvertiseAddress",
                $"'{mesh.AdvertiseAddress}' is not the address of one machine: set the ip or ip:port at which other nodes reach this one, because it listens on {mesh.ListenAddress}");
        }

        if (!options.Tls.IsConfigured && !StoredCredentials.Exist(mesh) && !IPAddress.IsLoopback(listen.Address))
        {
            yield return ("Chirps:Tls:CertPath", $"is required, with KeyPath and CaPath, or an Invitation instead of them, because other machines can reach {mesh.ListenAddress}");
        }

        if (mesh.DataDirectory.Length == 0)
        {
            yield return ("Chirps:Mesh:DataDirectory", "must not be empty");
        }

        foreach (var seed in mesh.Seeds.Nodes.Where(seed => !Endpoints.IsSeed(seed)))
        {
            yield return ("Chirps:Mesh:Seeds:Nodes", $"'{seed}' is not a seed: use host:port");
        }
    }

    private static IEnumerable<(string, string)> Labels(NodeOptions mesh)
    {
        foreach (var role in mesh.Roles.Where(static role => !MemberLabels.IsName(role)))
        {
            yield return ("Chirps:Mesh:Roles", $"'{role}' is not a valid name: {NameRule}");
        }

        if (mesh.Roles.Count > MemberLabels.RolesMax)
        {
            yield return ("Chirps:Mesh:Roles", $"has {mesh.Roles.Count} roles; a node can have {MemberLabels.RolesMax}");
        }

        if (mesh.Zone.Length > 0 && !MemberLabels.IsName(mesh.Zone))
        {
            yield return ("Chirps:Mesh:Zone", $"'{mesh.Zone}' is not a valid name: {NameRule}");
        }
    }

    private static string NameRule => "use 1 to 63 characters from A-Z a-z 0-9 . _ -, beginning with a letter or digit";

    private static IEnumerable<(string, string)> Secrets(TlsOptions tls)
    {
        foreach (var (index, _) in tls.CaSecret.Index().Where(static entry => AuthoritySecret.Parse(entry.Item) is null))
        {
            yield return (AuthoritySecret.Key, $"entry {index + 1} is not a complete line of 'chirps certs export'");
        }

        if (tls.CaSecret.Count > 0 && (!tls.IsEmpty || tls.IsIssued))
        {
            yield return (AuthoritySecret.Key, "is set together with certificate files, CaKeyPath or an invitation: use one of them");
        }
    }

    private static IEnumerable<(string, string)> Tls(MeshOptions options)
    {
        var tls = options.Tls;
        if (tls.Invitation.Length > 0 && !InvitationLine.TryParse(tls.Invitation, out _))
        {
            yield return ("Chirps:Tls:Invitation", InvitationLine.Damaged);
        }

        if (tls.Invitation.Length > 0 && tls.InvitationPath.Length > 0)
        {
            yield return ("Chirps:Tls:InvitationPath", "is set, and so is Invitation: use one of them");
        }

        if (tls.IsEmpty || (tls.IsIssued && tls.CaKeyPath.Length > 0))
        {
            yield break;
        }

        if (tls.Invitation.Length + tls.InvitationPath.Length > 0)
        {
            yield return ("Chirps:Tls:Invitation", "has no effect with certificate files: remove it, or CertPath, KeyPath and CaPath");
            yield break;
        }

        foreach (var (name, path) in new[] { ("CertPath", tls.CertPath), ("KeyPath", tls.KeyPath), ("CaPath", tls.CaPath) })
        {
            if (path.Length == 0)
            {
                yield return ($"Chirps:Tls:{name}", "is missing: CertPath, KeyPath and CaPath belong together");
            }
        }
    }

    private static IEnumerable<(string, string)> Quic(QuicOptions quic)
    {
        if (quic.KeepAlive >= quic.IdleTimeout)
        {
            yield return ("Chirps:Backends:Quic:KeepAlive", $"{quic.KeepAlive} must be shorter than IdleTimeout, {quic.IdleTimeout}");
        }

        if (quic.ReconnectMax < quic.ReconnectFirst)
        {
            yield return ("Chirps:Backends:Quic:ReconnectMax", $"{quic.ReconnectMax} must not be shorter than ReconnectFirst, {quic.ReconnectFirst}");
        }
    }

    private static IEnumerable<(string, string)> Iggy(IggyOptions iggy)
    {
        // Only the scheme is checked here. The client of Iggy parses the rest.
        var scheme = iggy.Url.TrimStart().Split("://")[0].ToLowerInvariant();
        if (IggyScheme.IsQuic(iggy.Url))
        {
            yield return ("Chirps:Backends:Iggy:Url", $"cannot use QUIC: {IggyScheme.QuicAdvice}");
        }
        else if (iggy.Url.Length > 0 && scheme is not ("iggy" or "iggy+tls"))
        {
            yield return ("Chirps:Backends:Iggy:Url", "is not the address of an Iggy server: use iggy://user:password@host:8090 or iggy+tls://…");
        }

        foreach (var entry in iggy.ChannelPartitions.Where(static entry => IggyOptions.ParsePartitions(entry ?? "") is null))
        {
            yield return ("Chirps:Backends:Iggy:ChannelPartitions", $"'{entry}' cannot be read; it must be a channel and 1 to {IggyOptions.PartitionsMax} partitions, like orders=16");
        }

        if (Encoding.UTF8.GetByteCount(iggy.Stream) > 255)
        {
            yield return ("Chirps:Backends:Iggy:Stream", "has more than 255 bytes");
        }
    }

    private static IEnumerable<(string, string)> Postgres(BackendOptions backends)
    {
        if (backends is { Postgres.ConnectionString.Length: > 0, Iggy.Url.Length: > 0 })
        {
            yield return ("Chirps:Backends:Postgres:ConnectionString", "is set together with Chirps:Backends:Iggy:Url. A node has one store");
        }

        if (!PostgresOptions.IsSchemaName(backends.Postgres.Schema))
        {
            yield return ("Chirps:Backends:Postgres:Schema", "must have 1 to 63 letters, digits, underscores or hyphens of ASCII");
        }
    }

    private static IEnumerable<(string, string)> Routes(IList<RouteOptions> routes)
    {
        foreach (var route in routes)
        {
            if (!_backends.Contains(route.Backend))
            {
                yield return ("Chirps:Routes", $"there is no backend '{route.Backend}' for {route.Profile}; use one of {string.Join(", ", _backends)}");
            }
            else if (route.Profile == Profile.Durable && route.Backend != IggyOptions.BackendName)
            {
                yield return ("Chirps:Routes", $"backend '{route.Backend}' does not persist and cannot serve {route.Profile}");
            }
        }

        foreach (var route in routes.Where(route => route.Backend == IggyOptions.BackendName && route.Profile != Profile.Durable))
        {
            yield return ("Chirps:Routes", $"backend '{route.Backend}' stores messages and cannot serve {route.Profile}");
        }

        foreach (var twice in routes.GroupBy(route => route.Profile).Where(group => group.Count() > 1))
        {
            yield return ("Chirps:Routes", $"{twice.Key} has more than one route");
        }
    }

    private static IEnumerable<(string, string)> Limits(LimitOptions limits)
    {
        if (!BitOperations.IsPow2(limits.ControlWindow))
        {
            yield return ("Chirps:Limits:ControlWindow", $"{limits.ControlWindow} is not a power of two");
        }
    }

    private static IEnumerable<(string, string)> Udp(MeshOptions options)
    {
        var udp = options.Udp;
        if (options.Swim.Carrier != MembershipCarrier.Udp || !Endpoints.TryParse(options.Mesh.ListenAddress, out var listen))
        {
            yield break;
        }

        var opensAll = StoreSeedDefaults.OpensAllInterfaces(options);
        if (udp.KeyPath.Length == 0 && (opensAll || !IPAddress.IsLoopback(listen.Address)))
        {
            var place = opensAll ? "all interfaces" : options.Mesh.ListenAddress;
            yield return ("Chirps:Udp:KeyPath", $"is required, because other machines can reach membership over UDP on {place}; create a file with 'chirps keys new'");
        }

        if (udp.QuicPort != 0 && udp.QuicPort == listen.Port)
        {
            yield return ("Chirps:Udp:QuicPort", $"{udp.QuicPort} is already the port of membership");
        }
    }

    private static IEnumerable<(string, string)> Swim(MeshOptions options)
        => options.SwimSettings.Validate()
            .Where(problem => problem.Key != nameof(SwimSettings.DatagramBytesMax))
            .Select(problem => (problem.Key.StartsWith("State.", StringComparison.Ordinal) ? $"Chirps:{problem.Key.Replace('.', ':')}" : $"Chirps:Swim:{problem.Key}", problem.Message));

    private static IEnumerable<(string, string)> State(StateOptions state)
    {
        foreach (var pair in state.Initial)
        {
            var split = pair.IndexOf('=', StringComparison.Ordinal);
            if (split < 1)
            {
                yield return ("Chirps:State:Initial", $"'{pair}' is not key=value");
            }
            else if (ReservedKeys.Contains(pair[..split]))
            {
                yield return ("Chirps:State:Initial", $"'{pair[..split]}' is reserved for the node itself");
            }
            else if (Encoding.UTF8.GetByteCount(pair.AsSpan(0, split)) > StateSettings.KeyBytesMax || Encoding.UTF8.GetByteCount(pair.AsSpan(split + 1)) > state.ValueBytesMax)
            {
                yield return ("Chirps:State:Initial", $"'{pair[..split]}' is too long: a key takes {StateSettings.KeyBytesMax} bytes, a value {state.ValueBytesMax}");
            }
        }
    }
}
