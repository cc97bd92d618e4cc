using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.Cluster;

/// <summary>Reports silos of this Orleans cluster whose nodes are not in this mesh, usually because seeds were forgotten. One check at a time.</summary>
internal sealed partial class SplitMeshWatch
{
    /// <summary>How long a running silo may be unknown to the mesh while the mesh does not grow. A node needs moments to join.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private readonly INodeContext _node;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private (int Members, long At)? _since;
    private volatile string? _reported;

    public SplitMeshWatch(INodeContext node, TimeProvider time, ILogger log)
    {
        (_node, _time, _log) = (node, time, log);
        node.AddCheck(() => _reported is { } silos ? new HealthCheck("silos", true, Describe(silos)) { IsDegraded = true } : null);
    }

    /// <param name="others">The other silos that have reported their node.</param>
    /// <param name="isRunning">Asks a silo whether it runs. Orleans lists a crashed one for up to a minute, and a new node never meets it.</param>
    public async Task CheckAsync(SiloInfo[] others, Func<SiloInfo, Task<bool>> isRunning)
    {
        var view = _node.Membership;
        var outside = Array.FindAll(others, card => !view.TryGet(card.Node.ToMemberId(), out _));
        if (outside.Length == 0)
        {
            (_since, _reported) = (null, null);
            return;
        }

        if (_since?.Members != view.Members.Count)
        {
            _since = (view.Members.Count, _time.GetTimestamp());
        }

        if (_reported is not null || _time.GetElapsedTime(_since.Value.At) < Grace)
        {
            return;
        }

        var answers = await Task.WhenAll(outside.Select(isRunning));
        var running = outside.Where((_, index) => answers[index]).Select(static card => $"{card.Node} ({card.Silo.Endpoint})").Order(StringComparer.Ordinal).ToArray();
        if (running.Length > 0)
        {
            _reported = string.Join(", ", running);
            LogSplit(_log, _reported);
        }
    }

    private static string Describe(string silos) => $"{silos} of this Orleans cluster did not join this mesh, so events and messages are missed; check Chirps:Mesh:Seeds:Nodes";

    [LoggerMessage(
        4129,
        LogLevel.Warning,
        "Silos of this Orleans cluster are not in this node's mesh: {Silos}. Events and messages do not pass between them. Give all silos the same Chirps:Mesh:Seeds:Nodes and Chirps:Mesh:Cluster")]
    private static partial void LogSplit(ILogger logger, string silos);
}
