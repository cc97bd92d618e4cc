using System.Collections.Concurrent;
using System.Text;
using Chirps.Engine.Membership;

namespace Chirps.Grains.Federation;

/// <summary>
/// Caches which node hosts a grain of another cluster, as reported by that cluster. A call to the right node saves a message between silos in each direction. Any other node forwards the call.
/// </summary>
internal sealed class GrainLocationCache
{
    private const int EntriesMax = 100_000;

    /// <summary>If the node of a grain is unknown, one in this many calls asks for it. Finding it costs the other cluster a few calls.</summary>
    private const int AskUnknown = 8;

    /// <summary>If the node is known, one in this many calls asks again, because the grain may have moved.</summary>
    private const int AskKnown = 4096;

    private readonly ConcurrentDictionary<GrainId, MemberId> _locations = new();

    /// <summary>Finds the node that hosts a grain.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="node">The node.</param>
    /// <param name="wantsLocation">Whether this call should ask for the node.</param>
    public bool TryGet(GrainId grain, out MemberId node, out bool wantsLocation)
    {
        var isKnown = _locations.TryGetValue(grain, out node);
        wantsLocation = Random.Shared.Next(isKnown ? AskKnown : AskUnknown) == 0;
        return isKnown;
    }

    /// <summary>Writes a place: the name of the node, then the type and the key of the grain.</summary>
    public static void Write(PooledBytes output, MemberId node, ReadOnlySpan<byte> grainType, ReadOnlySpan<byte> key)
    {
        CallBody.WriteText(output, Encoding.UTF8.GetBytes(node.ToString()));
        CallBody.WriteText(output, grainType);
        CallBody.WriteText(output, key);
    }

    /// <summary>Stores a place that a cluster has reported.</summary>
    public void Take(string cluster, ReadOnlySpan<byte> body)
    {
        if (!CallBody.TryReadText(ref body, out var name)
            || !CallBody.TryReadText(ref body, out var type)
            || !CallBody.TryReadText(ref body, out var key)
            || !MemberId.TryParse(Encoding.UTF8.GetString(name), out var node))
        {
            return;
        }

        if (_locations.Count >= EntriesMax)
        {
            _locations.Clear();
        }

        _locations[GrainId.Create(new ForeignGrainType(cluster, new GrainType(type.ToArray())).ToGrainType(), new IdSpan(key.ToArray()))] = node;
    }
}
