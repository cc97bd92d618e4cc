namespace Chirps.Faults.Histories;

public enum Ending
{
    /// <summary>It ended with code 0 after SIGTERM.</summary>
    Stopped,

    /// <summary>It had to be killed after SIGTERM, or ended with another code.</summary>
    StoppedBadly,
    Killed,

    /// <summary>It ended by itself.</summary>
    Exited,

    /// <summary>A service of the worker has thrown at its start, as planned.</summary>
    FailedToStart,
}

/// <summary>The start and the end of one process.</summary>
/// <param name="Name">As in <see cref="Entry.Process"/>.</param>
/// <param name="Started">When the suite started it.</param>
internal sealed record ProcessRecord(string Name, double Started)
{
    public string Node => Entry.NodeOf(Name);

    /// <summary>Whether it runs the last release, whose false warnings and losses can no longer be corrected.</summary>
    public bool IsReleased { get; set; }

    public double Ended { get; set; } = double.PositiveInfinity;

    public Ending? Ending { get; set; }

    public int ExitCode { get; set; }
}
