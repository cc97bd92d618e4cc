namespace Chirps.Silo.Commands;

/// <summary>Exit codes. They have the same meaning for every command.</summary>
internal static class ExitCode
{
    /// <summary>The command succeeded.</summary>
    public const int Ok = 0;

    /// <summary>The command ran, with a negative result: not delivered, no such member, no such key.</summary>
    public const int Negative = 1;

    /// <summary>The command line or the configuration is invalid; nothing was done.</summary>
    public const int Usage = 2;

    /// <summary>The node cannot be reached, or the connection to it broke.</summary>
    public const int Unreachable = 3;

    /// <summary>The node refuses access: the token is missing or wrong.</summary>
    public const int Refused = 4;

    /// <summary>The node failed to serve the request; its log says more. Also a restore that stopped halfway, and output that cannot be written.</summary>
    public const int Failed = 5;

    /// <summary>Interrupted by a signal before the result was complete.</summary>
    public const int Interrupted = 130;

    /// <summary>The reader of a stream has closed the pipe. Shells report the same code for SIGPIPE.</summary>
    public const int OutputClosed = 141;
}
