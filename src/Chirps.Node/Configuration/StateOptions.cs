using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>Section <c>Chirps:State</c>: the key-values that each node shares with all others.</summary>
public sealed class StateOptions
{
    /// <inheritdoc cref="StateSettings.ValueBytesMax" />
    [Between(1, 1 << 20)]
    public int ValueBytesMax { get; set; } = 65_536;

    /// <inheritdoc cref="StateSettings.NodeBytesMax" />
    [Between(1024, 64 << 20)]
    public int NodeBytesMax { get; set; } = 4 << 20;

    /// <summary>The maximum size of the key-values of all nodes together.</summary>
    /// <remarks>Key-values beyond it are refused and counted. It limits the memory that the key-values use on this node.</remarks>
    /// <value>256 MiB by default; 1 KiB to 2 GiB.</value>
    [Between(1024, int.MaxValue)]
    public int TotalBytesMax { get; set; } = 256 << 20;

    /// <inheritdoc cref="StateSettings.Interval" />
    [Between("1ms", "30d")]
    public TimeSpan Interval { get; set; } = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="StateSettings.Fanout" />
    [Between(1, 16)]
    public int Fanout { get; set; } = 3;

    /// <inheritdoc cref="StateSettings.KeyGrace" />
    [Between("1ms", "30d")]
    public TimeSpan KeyGrace { get; set; } = TimeSpan.FromMinutes(15);

    /// <inheritdoc cref="StateSettings.DeadGrace" />
    [Between("1ms", "30d")]
    public TimeSpan DeadGrace { get; set; } = TimeSpan.FromMinutes(30);

    /// <summary>The number of changes that may wait for one watcher.</summary>
    /// <remarks>Further ones are lost, and the next change tells the watcher that some are missing. A higher limit gives slow watchers more time.</remarks>
    /// <value>4,096 by default; up to 1,048,576.</value>
    [Between(1, 1 << 20)]
    public int Feed { get; set; } = 4096;

    /// <summary>The key that a node must have to count as ready.</summary>
    /// <remarks>If empty, every live node is ready.</remarks>
    /// <value>Empty by default.</value>
    public string ReadyKey { get; set; } = "";

    /// <summary>The key-values that this node has from its start, as <c>key=value</c>.</summary>
    /// <value>None by default.</value>
    public IList<string> Initial { get; set; } = [];

    /// <summary>Returns the settings of the engine.</summary>
    internal StateSettings ToSettings() => new()
    {
        ValueBytesMax = ValueBytesMax,
        NodeBytesMax = NodeBytesMax,
        TotalBytesMax = TotalBytesMax,
        Interval = Interval,
        Fanout = Fanout,
        KeyGrace = KeyGrace,
        DeadGrace = DeadGrace,
        TransferBytesMax = Math.Max(new StateSettings().TransferBytesMax, ValueBytesMax + 1024),
        IsReady = ReadyKey.Length == 0 ? null : view => view.Find(ReadyKey) is not null,
    };
}
