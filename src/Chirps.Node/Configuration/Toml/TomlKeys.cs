namespace Chirps.Node.Toml;

/// <summary>
/// Maps the keys of a TOML file to options. Tables and keys have the names of the options in lower case, <c>[limits] control_bytes</c> for
/// <c>Chirps:Limits:ControlBytes</c>. Every section may also be below <c>[mesh]</c>, and some keys have alternative names.
/// </summary>
/// <param name="options">All options.</param>
internal sealed class TomlKeys(IReadOnlyList<OptionEntry> options)
{
    private const string Log = "Logging:LogLevel";
    private const string NoBackpressure = "gossip does not slow down under load";

    /// <summary>Alternative names: those of the gossip tables, and shorter ones.</summary>
    private static readonly Dictionary<string, string> _names = new(StringComparer.Ordinal)
    {
        ["mesh.listen_addr"] = "Chirps:Mesh:ListenAddress",
        ["mesh.advertise_addr"] = "Chirps:Mesh:AdvertiseAddress",
        ["gossip.max_sends"] = "Chirps:Swim:GossipFanout",
        ["gossip.interval"] = "Chirps:Swim:GossipInterval",
        ["gossip.anti_entropy_interval"] = "Chirps:Swim:AntiEntropyInterval",
        ["network.max_inbound_rate"] = "Chirps:Udp:PacketsPerSecond",
        ["network.inbound_peer_capacity"] = "Chirps:Udp:PeerBurst",
        ["network.inbound_peer_refill_rate"] = "Chirps:Udp:PeerPacketsPerSecond",
        ["metrics.log_interval"] = "Chirps:Silo:MetricsLogInterval",
        ["probes.interval"] = "Chirps:Swim:Period",
        ["probes.timeout"] = "Chirps:Swim:RttTimeout",
        ["probes.indirect_k"] = "Chirps:Swim:IndirectProbes",
        ["probes.suspect_timeout"] = "Chirps:Swim:SuspicionMin",
        ["probes.suspect_multiplier"] = "Chirps:Swim:SuspicionMultiplier",
        ["logging.level"] = $"{Log}:Default",
    };

    /// <summary>Keys of the gossip tables without a counterpart, and why.</summary>
    private static readonly Dictionary<string, string> _ignored = new(StringComparer.Ordinal)
    {
        ["gossip.fanout"] = "a message contains as many facts as fit into a datagram (gossip.max_sends is the number of members)",
        ["gossip.piggyback_max"] = "a message contains as many facts as fit into a datagram",
        ["gossip.adaptive_fanout"] = "the fanout always grows with the cluster",
        ["gossip.adaptive_targets"] = "the fanout always grows with the cluster",
        ["gossip.heartbeat_interval"] = "members send no heartbeats beside their probes",
        ["network.encryption"] = "all traffic is encrypted",
        ["network.reliable_ack_timeout"] = "the transport times its own retransmissions",
        ["network.reliable_max_retries"] = "the transport times its own retransmissions",
        ["probes.suspect_jitter"] = "a suspicion ends sooner with each confirmation, and has no jitter",
        ["probes.dead_retention"] = "a dead member is kept for swim.tombstone_time, because its store and its votes may return",
        ["backpressure.enabled"] = NoBackpressure,
        ["backpressure.capacity"] = NoBackpressure,
        ["backpressure.damping"] = NoBackpressure,
        ["backpressure.stretch"] = NoBackpressure,
    };

    private static readonly (string Suffix, string Unit)[] _units = [("_ms", "ms"), ("_seconds", "s"), ("_secs", "s"), ("_minutes", "m")];

    /// <summary>All sections except that of the node itself.</summary>
    private readonly HashSet<string> _sections = options.Select(option => option.Key.Split(':')[1]).Where(section => section != "Mesh").ToHashSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns why a key of the gossip tables has no effect; <see langword="null"/> for all other keys.</summary>
    public static string? ExplainIgnored(TomlValue value)
    {
        var (name, _) = WithoutUnit(string.Join('.', value.Path).ToLowerInvariant(), value);
        return _ignored.TryGetValue(name, out var why) ? $"has no effect: {why}" : null;
    }

    /// <summary>Finds the setting that a value stands for.</summary>
    /// <param name="value">The value, with its path.</param>
    /// <param name="problem">The reason why it sets nothing; <see langword="null"/> if it needs no setting.</param>
    /// <returns>The key and value in the configuration; <see langword="null"/> if it sets nothing.</returns>
    public (string Key, string Value)? Find(TomlValue value, out string? problem)
    {
        problem = null;
        var path = value.Path.Select(name => name.ToLowerInvariant()).ToList();
        var dotted = string.Join('.', path);
        var (name, unit) = WithoutUnit(dotted, value);
        if (name == "network.cluster_key")
        {
            problem = "keys are not part of the configuration: create a file with 'chirps keys new', and set udp.key_path";
            return null;
        }

        if (path[^1] == "type" && path.Count > 2 && path[^3] == "backends")
        {
            problem = value.Text == path[^2] ? null : $"the backend {path[^2]} is of type \"{path[^2]}\", not \"{value.Text}\"";
            return null;
        }

        if (path is ["logging", "levels", ..])
        {
            return ($"{Log}:{string.Join('.', value.Path.Skip(2))}", value.Text);
        }

        if (name == "metrics.server_port")
        {
            return ("Chirps:Silo:HttpAddress", $"127.0.0.1:{value.Text}");
        }

        var key = _names.TryGetValue(name, out var known) ? known : Match(path, dotted) ?? Match([.. name.Split('.')], name);
        if (key is null)
        {
            problem = Unknown(dotted);
            return null;
        }

        return (key, value.Text + unit);
    }

    /// <summary>Returns the name of an option in a TOML file.</summary>
    public static string NameOf(string key)
    {
        var parts = key.Split(':').Skip(1).Select(Snake).ToList();
        return string.Join('.', parts);
    }

    /// <summary>Finds the option whose key has these names. Numbers stand for entries of lists; underscores and case are ignored.</summary>
    private string? Match(List<string> path, string dotted)
    {
        if (path is ["chirps", ..])
        {
            path = path[1..];
        }

        if (path is ["mesh", var table, _, ..] && _sections.Contains(table))
        {
            path = path[1..];
        }

        foreach (var option in options)
        {
            var names = option.Key.Split(':')[1..];
            var isElement = option.IsList && !option.Key.Contains(OptionCatalog.Number, StringComparison.Ordinal);
            var isSame = path.Count == names.Length || (isElement && path.Count == names.Length + 1);
            if (isSame && names.Zip(path).All(pair => pair.First == OptionCatalog.Number ? int.TryParse(pair.Second, out _) : Same(pair.First, pair.Second)))
            {
                string[] element = isElement && path.Count > names.Length ? [path[^1]] : [];
                var key = names.Select((one, index) => one == OptionCatalog.Number ? path[index] : one).Concat(element);
                return $"{MeshOptions.Section}:{string.Join(':', key)}";
            }
        }

        return dotted.Length > 0 && options.Any(option => option.IsList && Same(string.Concat(option.Key.Split(':')[1..^1]), string.Concat(path)))
            ? $"{MeshOptions.Section}:{string.Join(':', path)}"
            : null;
    }

    private string Unknown(string dotted)
    {
        var known = options.Select(option => NameOf(option.Key)).Concat(_names.Keys).ToList();
        var hint = Similar.Nearest(dotted, known) ?? Similar.Nearest(dotted, known.Select(one => $"mesh.{one}"));
        var last = dotted.Split('.')[^1];
        var elsewhere = known.Where(one => one.EndsWith($".{last}", StringComparison.Ordinal)).Take(3).ToList();
        if (hint is not null)
        {
            return $"there is no such key; did you mean {hint}?";
        }

        return elsewhere.Count > 0 ? $"there is no such key; did you mean {string.Join(" or ", elsewhere)}?" : "there is no such key; docs/appendix/configuration.md has all of them";
    }

    /// <summary>Treats <c>interval_ms = 200</c> like <c>interval = "200ms"</c>.</summary>
    private static (string Name, string Unit) WithoutUnit(string name, TomlValue value)
    {
        if (value.Kind is TomlKind.Integer or TomlKind.Float)
        {
            foreach (var (suffix, unit) in _units)
            {
                if (name.EndsWith(suffix, StringComparison.Ordinal))
                {
                    return (name[..^suffix.Length], unit);
                }
            }
        }

        return (name, "");
    }

    private static bool Same(string option, string name) => option.Equals(name.Replace("_", "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase);

    private static string Snake(string name) => string.Concat(name.Select(static (letter, index) => index > 0 && char.IsUpper(letter) ? $"_{letter}" : $"{letter}")).ToLowerInvariant();
}
