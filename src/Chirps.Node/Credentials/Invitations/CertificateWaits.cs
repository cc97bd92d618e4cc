namespace Chirps.Node.Credentials;

/// <summary>Measures how long nodes have been asking for a certificate that they cannot get yet. Thread-safe.</summary>
internal sealed class CertificateWaits(TimeProvider clock)
{
    /// <summary>A signing node needs some seconds to start, and the mesh to declare the former holder of a name dead. Only a longer wait is a warning.</summary>
    public static readonly TimeSpan Usual = TimeSpan.FromSeconds(15);

    /// <summary>How many waits are measured. Further ones count as long.</summary>
    private const int WaitsMax = 1024;

    /// <summary>A node that has not asked for this long has stopped waiting.</summary>
    private static readonly TimeSpan _silenceMax = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (long First, long Last)> _waits = [];

    /// <summary>Records that a node has to ask again.</summary>
    /// <returns>Whether it has waited for less than <see cref="Usual"/>.</returns>
    public bool TryExtend(string node)
    {
        lock (_lock)
        {
            foreach (var (name, _) in _waits.Where(one => clock.GetElapsedTime(one.Value.Last) > _silenceMax).ToArray())
            {
                _waits.Remove(name);
            }

            if (_waits.Count >= WaitsMax)
            {
                return false;
            }

            var now = clock.GetTimestamp();
            var first = _waits.TryGetValue(node, out var wait) ? wait.First : now;
            _waits[node] = (first, now);
            return clock.GetElapsedTime(first, now) < Usual;
        }
    }

    /// <summary>Records that a node has got its certificate.</summary>
    public void End(string node)
    {
        lock (_lock)
        {
            _waits.Remove(node);
        }
    }
}
