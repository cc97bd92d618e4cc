using System.ComponentModel;
using System.Net;

namespace Chirps.Node.Toml;

/// <summary>Reads the settings of a TOML file.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TomlConfiguration
{
    private const string Quic = "mesh.backends.quic.listen_addr";

    /// <summary>Reads the settings of a text.</summary>
    /// <param name="text">The text.</param>
    /// <param name="name">The name of the file, for messages.</param>
    /// <param name="options">All options.</param>
    /// <param name="problems">Receives the keys that do not exist, with file and line.</param>
    /// <returns>The key, value and line of each setting.</returns>
    /// <exception cref="MeshConfigurationException">The text is not TOML; the message names file and line.</exception>
    public static IReadOnlyList<(string Key, string Value, int Line)> Read(string text, string name, IEnumerable<OptionEntry> options, ICollection<(string Key, string Problem)> problems)
        => Read(text, name, options, problems, ignored: problems);

    /// <summary>The same, but the keys of gossip-membership that mean nothing here are added to <paramref name="ignored"/>.</summary>
    internal static IReadOnlyList<(string Key, string Value, int Line)> Read(
        string text, string name, IEnumerable<OptionEntry> options, ICollection<(string Key, string Problem)> problems, ICollection<(string Key, string Problem)> ignored)
    {
        ArgumentNullException.ThrowIfNull(problems);
        var keys = new TomlKeys([.. options]);
        var settings = new List<(string Key, string Value, int Line)>();
        TomlValue? quic = null;
        foreach (var value in TomlReader.Read(text, name))
        {
            var dotted = string.Join('.', value.Path);
            if (dotted.Equals(Quic, StringComparison.OrdinalIgnoreCase) || $"mesh.{dotted}".Equals(Quic, StringComparison.OrdinalIgnoreCase))
            {
                quic = value;
            }
            else if (TomlKeys.ExplainIgnored(value) is { } why)
            {
                ignored.Add(($"{name}, line {value.Line}: {dotted}", why));
            }
            else if (keys.Find(value, out var problem) is { } setting)
            {
                settings.Add((setting.Key, setting.Value, value.Line));
            }
            else if (problem is not null)
            {
                problems.Add(($"{name}, line {value.Line}: {dotted}", problem));
            }
        }

        if (quic is not null)
        {
            AddQuicAddress(quic, name, settings, problems);
        }

        return settings;
    }

    /// <summary>
    /// Adds a separate address for QUIC. If it is that of the mesh, membership and messages share one socket. If it differs, membership has its own socket, which means
    /// the carrier Udp.
    /// </summary>
    private static void AddQuicAddress(TomlValue quic, string name, List<(string Key, string Value, int Line)> settings, ICollection<(string Key, string Problem)> problems)
    {
        var mesh = settings.Find(one => one.Key == "Chirps:Mesh:ListenAddress");
        if (!IPEndPoint.TryParse(quic.Text, out var address) || address.Port == 0)
        {
            problems.Add(($"{name}, line {quic.Line}: {string.Join('.', quic.Path)}", $"'{quic.Text}' is not an address: use ip:port, for example 0.0.0.0:42000"));
        }
        else if (mesh.Key is null)
        {
            settings.Add(("Chirps:Mesh:ListenAddress", quic.Text, quic.Line));
        }
        else if (mesh.Value != quic.Text && IPEndPoint.TryParse(mesh.Value, out var membership))
        {
            if (!membership.Address.Equals(address.Address))
            {
                problems.Add(($"{name}, line {quic.Line}: {string.Join('.', quic.Path)}", $"the IP must be that of mesh.listen_addr, {membership.Address}; only the port may differ"));
            }

            settings.Add(("Chirps:Udp:QuicPort", address.Port.ToString(System.Globalization.CultureInfo.InvariantCulture), quic.Line));
            if (!settings.Exists(one => one.Key == "Chirps:Swim:Carrier"))
            {
                settings.Add(("Chirps:Swim:Carrier", nameof(MembershipCarrier.Udp), quic.Line));
            }
        }
    }
}
