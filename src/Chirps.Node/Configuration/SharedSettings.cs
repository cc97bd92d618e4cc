using System.Collections.Concurrent;
using System.Text;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>The settings that should be equal on all members. Each part of a node publishes its own in one key-value, so only members that run the part are compared.</summary>
internal static class SharedSettings
{
    /// <summary>The start of the keys. A value has one line <c>name=value</c> for each setting that is not at its default.</summary>
    public const string Prefix = "chirps/settings/";

    public const string Node = Prefix + "node";
    public const string Durable = Prefix + "iggy";
    public const string Consensus = Prefix + "consensus";

    private const int MembersNamed = 3;
    private const int DifferencesMax = 16;

    /// <summary>The defaults by name, which are not published. A node encodes the settings of a part before it compares them.</summary>
    private static readonly ConcurrentDictionary<string, string> _defaults = new();

    /// <summary>Returns the value of the key <see cref="Node"/>.</summary>
    public static byte[] OfNode(MeshOptions options) => Encode(
        options,
        ("Limits:ControlBytes", static one => one.Limits.ControlBytes),
        ("Limits:EphemeralBytes", static one => one.Limits.EphemeralBytes),
        ("State:ValueBytesMax", static one => one.State.ValueBytesMax),
        ("State:NodeBytesMax", static one => one.State.NodeBytesMax),
        ("Swim:Detector", static one => one.SwimSettings.Detector),
        ("Udp:PacketBytesMax", static one => one.Udp.PacketBytesMax));

    /// <summary>Returns the value of the key <see cref="Durable"/>. It omits the URL, which can contain a password, and can name one server in many ways.</summary>
    public static byte[] OfDurable(MeshOptions options) => Encode(
        options.Backends,
        ("Backends:Iggy:Url", static one => one.Iggy.Url.Length > 0 ? "set" : ""),
        ("Backends:Iggy:Stream", one => one.Iggy.Stream == options.Mesh.Cluster ? "" : one.Iggy.Stream),
        ("Backends:Iggy:Retention", static one => one.Iggy.Retention),
        ("Backends:Iggy:DeleteInboxesAfter", static one => one.Iggy.DeleteInboxesAfter),
        ("Backends:Postgres", static one => one.Postgres.IsUsed ? "used" : ""));

    /// <summary>Returns the setting with which a member has chosen its store; <see langword="null"/> if it uses the embedded one, or does not say.</summary>
    public static string? StoreSettingOf(NodeStateView state)
    {
        var lines = (state.Find(Durable)?.Value ?? default).Span;
        if (lines.IndexOf("Backends:Postgres="u8) >= 0)
        {
            return "Backends:Postgres";
        }

        return lines.IndexOf("Backends:Iggy:Url="u8) >= 0 ? "Backends:Iggy:Url" : null;
    }

    public static byte[] Encode<T>(T options, params (string Name, Func<T, object> Read)[] settings)
        where T : new()
    {
        var defaults = new T();
        foreach (var (name, read) in settings)
        {
            _defaults[name] = OptionCatalog.Text(read(defaults));
        }

        var changed = settings.Where(setting => !setting.Read(options).Equals(setting.Read(defaults)));
        return Encoding.UTF8.GetBytes(string.Join('\n', changed.Select(setting => $"{setting.Name}={OptionCatalog.Text(setting.Read(options))}")));
    }

    /// <summary>Compares what a node has published with what the live members have.</summary>
    public static SettingDifference[] Compare(IMeshNode node, BackendOptions backends)
    {
        var (view, states) = (node.Membership, node.ClusterState);
        var differences =
            from own in states.Of(view.Self.Id)?.Entries ?? []
            where own.Key.StartsWith(Prefix, StringComparison.Ordinal)
            from state in states.Where(state => state.Find(own.Key) is { } other && !other.Value.Span.SequenceEqual(own.Value.Span) && view.IsLive(state))
            from difference in Compare(own.Value, state.Find(own.Key)!.Value)
            group state.Owner.ToString() by difference into members
            let name = backends.KeyToName(members.Key.Name)
            select new SettingDifference(name, members.Key.Own, members.Key.Other, Names([.. members.Order(StringComparer.Ordinal)]));
        return [.. differences.Take(DifferencesMax)];
    }

    private static IEnumerable<(string Name, string Own, string Other)> Compare(ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> other)
    {
        var (here, there) = (Decode(own), Decode(other));
        return here.Keys.Union(there.Keys)
            .Select(name => (Name: name, Own: here.GetValueOrDefault(name, DefaultOf(name)), Other: there.GetValueOrDefault(name, DefaultOf(name))))
            .Where(static setting => setting.Own != setting.Other);
    }

    private static string DefaultOf(string name) => _defaults.GetValueOrDefault(name) is { Length: > 0 } value ? $"the default ({value})" : "the default";

    private static Dictionary<string, string> Decode(ReadOnlyMemory<byte> value) => Encoding.UTF8.GetString(value.Span).Split('\n')
        .Select(static line => line.Split('=', 2))
        .Where(static pair => pair.Length == 2)
        .DistinctBy(static pair => pair[0])
        .ToDictionary(static pair => pair[0], static pair => pair[1]);

    private static string Names(string[] members)
        => members.Length <= MembersNamed ? string.Join(", ", members) : $"{string.Join(", ", members[..MembersNamed])} and {members.Length - MembersNamed} more";
}

/// <summary>A setting for which some members have another value than this node.</summary>
internal sealed record SettingDifference(string Name, string Own, string Other, string Members)
{
    public override string ToString() => $"{Name} is {Own} here, and {Other} on {Members}";
}
