using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.State;

/// <summary>The key-values that one peer lacks, in sending order. Written piece by piece into datagrams or a stream.</summary>
/// <remarks>
/// chitchat's order: nodes unknown to the peer first, the smallest first, so that large states do not starve small ones; then
/// the stalest first; ties in random order. Each piece is a correct prefix of what is left.
/// </remarks>
/// <param name="random">The random number generator.</param>
internal sealed class DeltaPlan(SeededRandom random)
{
    private static readonly Comparison<Step> _order = Compare;

    // Three ranges, whose borders move while datagrams are filled:
    //   [0, _oversize)      too large for an empty datagram: sent over the stream
    //   [_oversize, _next)  sent completely
    //   [_next, Count)      still to send; the first may be sent in part
    private readonly List<Step> _steps = [];
    private int _next;
    private int _oversize;

    /// <summary>Whether anything is left that did not fit into datagrams.</summary>
    public bool HasRest => _next < _steps.Count || _oversize > 0;

    /// <summary>Whether anything is left to try in pieces of the current size.</summary>
    public bool HasNext => _next < _steps.Count;

    /// <summary>The number of bytes left.</summary>
    public long RestBytes
    {
        get
        {
            var bytes = 0L;
            for (var index = 0; index < _steps.Count; index++)
            {
                bytes += index < _oversize || index >= _next ? _steps[index].Node.DeltaBytesAfter(_steps[index].From) : 0;
            }

            return bytes;
        }
    }

    /// <summary>Starts a new plan.</summary>
    public void Begin()
    {
        _steps.Clear();
        _next = 0;
        _oversize = 0;
    }

    /// <summary>Adds the key-values of one node that a peer lacks, if any.</summary>
    /// <param name="node">The node.</param>
    /// <param name="digest">The versions that the peer has.</param>
    /// <param name="isRelayed">Whether the node is another one than this.</param>
    public void Add(NodeState node, scoped in WireDigest digest, bool isRelayed)
    {
        if (node.SharedVersion <= digest.MaxVersion)
        {
            return;
        }

        // The peer may have keys whose deletion is no longer recorded here, so it must start over.
        var resets = digest.LastGcVersion < node.LastGcVersion && digest.MaxVersion < node.LastGcVersion;
        var from = resets ? 0 : digest.MaxVersion;
        // The lowest weight goes first: the smallest of the nodes unknown to the peer, and of the others the one with the most missing writes.
        var weight = from == 0 ? node.SharedVersion : ulong.MaxValue - (ulong)node.CountAfter(from);
        _steps.Add(new Step(node, from, from, from == 0, isRelayed && node.IsSigned, weight, random.NextUInt64()));
    }

    /// <summary>Sorts the plan.</summary>
    public void Sort() => _steps.Sort(_order);

    /// <summary>Writes one piece.</summary>
    /// <remarks>The signed key-values of another node are written whole or left for the next piece: the signature does not prove a part of them.</remarks>
    /// <param name="writer">An empty piece, positioned after its header.</param>
    /// <param name="isLargest">Whether there are no larger pieces, so that a state that does not fit must be split.</param>
    /// <returns>Whether anything was written. What does not fit into an empty piece is left for a larger one.</returns>
    public bool TryFill(scoped ref ByteWriter writer, bool isLargest = false)
    {
        var start = writer.Written;
        while (_next < _steps.Count)
        {
            var step = _steps[_next];
            var from = step.From;
            var isWhole = step.NeedsProof && !(isLargest && writer.Written == start);
            var isDone = (!isWhole || step.Node.DeltaBytesAfter(from) <= writer.Room) && step.Node.WriteDelta(ref writer, ref from);
            _steps[_next] = step with { From = from };
            if (!isDone && writer.Written > start)
            {
                break;
            }

            if (!isDone)
            {
                // Too large for an empty piece: moved to the first range, in order, for the stream.
                var large = _steps[_next];
                _steps[_next] = _steps[_oversize];
                _steps[_oversize++] = large;
            }

            _next++;
        }

        return writer.Written > start;
    }

    /// <summary>Restarts with everything that was not sent completely, for larger pieces.</summary>
    /// <remarks>Each node restarts at the peer's version, not where the small pieces ended: those may be lost or arrive later, and the peer could not apply a run that follows them.</remarks>
    public void Rewind()
    {
        _steps.RemoveRange(_oversize, _next - _oversize);
        _next = 0;
        _oversize = 0;
        for (var index = 0; index < _steps.Count; index++)
        {
            _steps[index] = _steps[index] with { From = _steps[index].Start };
        }
    }

    /// <summary>Returns the version of a node that the pieces so far have reached; zero when it is not in the plan.</summary>
    public ulong EndOf(NodeState node)
    {
        foreach (var step in _steps)
        {
            if (step.Node == node)
            {
                return step.From;
            }
        }

        return 0;
    }

    private static int Compare(Step left, Step right)
    {
        var order = right.IsUnknown.CompareTo(left.IsUnknown);
        if (order == 0)
        {
            order = left.Weight.CompareTo(right.Weight);
        }

        return order != 0 ? order : left.Tie.CompareTo(right.Tie);
    }

    private readonly record struct Step(NodeState Node, ulong Start, ulong From, bool IsUnknown, bool NeedsProof, ulong Weight, ulong Tie);
}
