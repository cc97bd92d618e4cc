using System.Collections.Frozen;
using System.Text;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>Whether a silo accepts calls from other clusters.</summary>
internal enum ClusterCardState
{
    /// <summary>The silo accepts calls.</summary>
    Open,

    /// <summary>The silo accepts calls, and so do silos of another cluster with the same name.</summary>
    Ambiguous,

    /// <summary>The silo refuses calls, because another cluster used the name first.</summary>
    Refused,

    /// <summary>The silo does not accept calls yet, because nodes that are away used the name.</summary>
    Waiting,
}

/// <summary>The information that a silo publishes for other Orleans clusters, in the key-value <c>chirps.cluster/NAME</c> of its node.</summary>
/// <remarks>
/// The first line is a character for the state, followed by the silo's address in Orleans. Each further line is <c>INTERFACE=TYPE</c>, an open interface and the grain type that implements it.
/// The last line can name <see cref="Peers"/>. Documented in <c>docs/contributors/wire-format.md</c>.
/// </remarks>
internal sealed class ClusterCard
{
    public const string KeyPrefix = "chirps.cluster/";

    private const string States = "+!-?";
    private const string PeersPrefix = "with ";

    public ClusterCard(string cluster, ClusterCardState state, string silo, IEnumerable<KeyValuePair<string, string>> classes)
        => (Cluster, State, Silo, Classes) = (cluster, state, silo, classes.ToFrozenDictionary(StringComparer.Ordinal));

    /// <summary>The name of the cluster.</summary>
    public string Cluster { get; }

    public ClusterCardState State { get; }

    /// <summary>Whether the silo accepts calls.</summary>
    public bool TakesCalls => State is ClusterCardState.Open or ClusterCardState.Ambiguous;

    /// <summary>The silo's address in Orleans' parsable format.</summary>
    public string Silo { get; }

    /// <summary>The grain type that implements each open interface.</summary>
    public FrozenDictionary<string, string> Classes { get; }

    /// <summary>The other nodes whose silos are in this silo's membership table.</summary>
    public string[] Peers { get; init; } = [];

    /// <summary>Returns the card in the key-values of a node; <see langword="null"/> if there is none.</summary>
    public static ClusterCard? Of(NodeStateView state)
    {
        foreach (var entry in state.Entries)
        {
            if (entry.Key.StartsWith(KeyPrefix, StringComparison.Ordinal) && Read(entry.Key, entry.Value.Span) is { } card)
            {
                return card;
            }
        }

        return null;
    }

    /// <summary>Parses a key and its value.</summary>
    /// <returns><see langword="null"/> if it is not a card, or has the format of a later version.</returns>
    public static ClusterCard? Read(string key, ReadOnlySpan<byte> value)
    {
        var lines = Encoding.UTF8.GetString(value).Split('\n');
        var peers = lines[^1].StartsWith(PeersPrefix, StringComparison.Ordinal) ? lines[^1][PeersPrefix.Length..].Split(' ') : [];
        return key.StartsWith(KeyPrefix, StringComparison.Ordinal) && lines[0].Length > 1 && States.IndexOf(lines[0][0], StringComparison.Ordinal) is >= 0 and var state
            ? new ClusterCard(
                key[KeyPrefix.Length..],
                (ClusterCardState)state,
                lines[0][1..],
                lines[1..].Select(static line => line.Split('=', 2))
                    .Where(static pair => pair.Length == 2)
                    .DistinctBy(static pair => pair[0])
                    .Select(static pair => KeyValuePair.Create(pair[0], pair[1])))
            {
                Peers = peers,
            }
            : null;
    }

    /// <summary>Returns the value.</summary>
    /// <param name="bytesMax">The maximum length in bytes. Lines that do not fit are omitted.</param>
    public byte[] Write(int bytesMax)
    {
        var text = new StringBuilder().Append(States[(int)State]).Append(Silo);
        var left = bytesMax - text.Length;
        var classes = Classes.OrderBy(static one => one.Key, StringComparer.Ordinal).Select(static one => $"\n{one.Key}={one.Value}");
        foreach (var line in Peers.Length == 0 ? classes : classes.Append($"\n{PeersPrefix}{string.Join(' ', Peers)}"))
        {
            left -= Encoding.UTF8.GetByteCount(line);
            if (left >= 0)
            {
                text.Append(line);
            }
        }

        return Encoding.UTF8.GetBytes(text.ToString());
    }
}
