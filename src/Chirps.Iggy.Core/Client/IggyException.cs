using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>The exception thrown when a call to an Iggy server fails.</summary>
public sealed class IggyException : Exception
{
    internal IggyException(IggyFailure failure, IggyStatus status, bool mayHaveTakenEffect, string message, Exception? cause = null)
        : base(message, cause)
    {
        Failure = failure;
        Status = status;
        MayHaveTakenEffect = mayHaveTakenEffect;
    }

    /// <summary>The kind of failure.</summary>
    public IggyFailure Failure { get; }

    /// <summary>
    /// The status returned by the server. Without a response: <see cref="IggyStatus.ConnectionClosed"/>, or
    /// <see cref="IggyStatus.Ok"/> if the deadline passed.
    /// </summary>
    public IggyStatus Status { get; }

    /// <summary>The numeric value of <see cref="Status"/>.</summary>
    public uint Code => (uint)Status;

    /// <summary>The name of <see cref="Status"/>, or its number if it has no name.</summary>
    public string Name => Status.ToString();

    /// <summary>
    /// Whether the outcome is unknown: the request was handed to the connection, and no response arrived. If
    /// <see langword="false"/>, the server certainly did nothing, and the call can be repeated.
    /// </summary>
    public bool MayHaveTakenEffect { get; }

    internal static IggyException Refused(IggyCommand command, IggyStatus status)
        => new(IggyFailure.Refused, status, status == IggyStatus.TransientNotCommitted, $"The server rejected {command}: {status} ({(uint)status}).");

    internal static IggyException Incompatible(IggyCommand command, uint offered, VersionWindow accepted)
    {
        var wanted = accepted.Newest == 0 ? "It does not report the versions it accepts" : $"It accepts {accepted}";
        return new(
            IggyFailure.Refused,
            IggyStatus.IncompatibleProtocol,
            mayHaveTakenEffect: false,
            $"The server rejected {command}: {IggyStatus.IncompatibleProtocol} ({(uint)IggyStatus.IncompatibleProtocol}). The client offered protocol {VsrDialect.Text(offered)}. {wanted}; this client supports {VersionWindow.Ours}.");
    }

    internal static IggyException Malformed(IggyCommand command, IggyStatus status = IggyStatus.InvalidFormat)
        => new(IggyFailure.Malformed, status, mayHaveTakenEffect: true, $"The server's response to {command} is invalid: {status} ({(uint)status}).");

    internal static IggyException NotConnected(string why, Exception? cause = null)
        => new(IggyFailure.NotConnected, IggyStatus.ConnectionClosed, mayHaveTakenEffect: false, why, cause);

    internal static IggyException Lost(IggyCommand command, bool written, Exception? cause)
        => new(
            IggyFailure.ConnectionLost,
            IggyStatus.ConnectionClosed,
            written,
            written ? $"The connection was lost before {command} was answered; its outcome is unknown." : $"The connection was lost before {command} was sent.",
            cause);

    internal static IggyException Late(IggyCommand command, bool written)
        => new(
            IggyFailure.DeadlinePassed,
            IggyStatus.Ok,
            written,
            written ? $"{command} was not answered in time; its outcome is unknown." : $"{command} was not sent in time.");
}
