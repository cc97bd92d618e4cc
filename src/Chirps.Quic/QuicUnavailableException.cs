namespace Chirps.Quic;

/// <summary>The native QUIC library is missing, too old, or has an unexpected layout.</summary>
public sealed class QuicUnavailableException : PlatformNotSupportedException
{
    /// <summary>Creates the exception with a general message.</summary>
    public QuicUnavailableException()
        : base("QUIC is not available on this machine.")
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">What is wrong and how to fix it.</param>
    public QuicUnavailableException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">What is wrong and how to fix it.</param>
    /// <param name="innerException">The cause.</param>
    public QuicUnavailableException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
