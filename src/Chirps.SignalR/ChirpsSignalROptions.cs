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

    /// <summary>Whether an awaited send waits for slow clients of the sending instance, as it does without a backplane.</summary>
    /// <remarks>A burst then closes none of them, but one slow client delays the sender, and with it all other clients. Clients of other instances are never waited for.</remarks>
    /// <value><see langword="false"/>.</value>
    public bool WaitForSlowClients { get; set; }

    /// <summary>Whether an instance closes its connections when it may have missed messages of another one, as after a pause or a network partition.</summary>
    /// <remarks>Clients that reconnect and then load the current state show nothing outdated. All of them do so at the same time.</remarks>
    /// <value><see langword="false"/>: the instance only logs a warning.</value>
    public bool CloseConnectionsAfterGap { get; set; }
}
