namespace Chirps.SignalR;

/// <summary>Options of the SignalR backplane.</summary>
public sealed class ChirpsSignalROptions
{
    /// <summary>Separates applications that use the same hub class in one mesh. Only instances with the same value share their clients.</summary>
    /// <value>None.</value>
    public string? Application { get; set; }

    /// <summary>How many bytes may wait for a client that reads too slowly. Beyond that, its connection is closed. Each message counts 512 bytes more than its size.</summary>
    /// <value>32 MiB.</value>
    public int ClientBacklogBytes { get; set; } = 32 * 1024 * 1024;
}
