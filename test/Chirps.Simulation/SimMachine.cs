namespace Chirps.Simulation;

/// <summary>A machine whose processors all nodes share, with the cost of each kind of work.</summary>
/// <remarks>The values were measured with <c>chirps run</c> on a small virtual machine.</remarks>
public sealed record SimMachine
{
    /// <summary>The number of processors.</summary>
    public int Processors { get; init; } = 2;

    /// <summary>How long work runs before other work gets its turn.</summary>
    public TimeSpan Slice { get; init; } = TimeSpan.FromMilliseconds(4);

    /// <summary>The cost of receiving a datagram.</summary>
    public TimeSpan Receiving { get; init; } = TimeSpan.FromMicroseconds(200);

    /// <summary>The cost of sending a datagram.</summary>
    public TimeSpan Sending { get; init; } = TimeSpan.FromMicroseconds(100);

    /// <summary>The cost of setting up a connection, at each end.</summary>
    public TimeSpan Handshake { get; init; } = TimeSpan.FromMilliseconds(4);

    /// <summary>The cost of loading and compiling code in a process that has opened its socket.</summary>
    public TimeSpan Start { get; init; } = TimeSpan.FromSeconds(3.5);

    /// <summary>How long a handshake may take before it fails.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(5);
}
