namespace Chirps.Simulation;

/// <summary>An invariant of the simulation was violated.</summary>
public sealed class InvariantException : Exception
{
    /// <summary>Creates the exception without a message.</summary>
    public InvariantException()
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The invariant and what violated it.</param>
    public InvariantException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception with its cause.</summary>
    /// <param name="message">The invariant and what violated it.</param>
    /// <param name="innerException">The cause.</param>
    public InvariantException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
