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
    /// <see cref="IggyStatus.Ok"/> if the deadline passed, or <see cref="IggyStatus.SessionExpired"/> if the session ended too.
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

    /// <summary>The protocol versions that the server accepts, if it rejected the client's version.</summary>
    internal VersionWindow Accepted { get; private init; }

    /// <summary>A sentence on the probable cause of a refusal. It is also part of the message.</summary>
    internal string? Hint { get; private init; }

    internal static IggyException Refused(IggyCommand command, IggyStatus status, string? hint = null)
    {
        if (command == IggyCommand.SendMessages && status == IggyStatus.TransientNotAccepted)
        {
            hint ??= "If this lasts, check whether the server's disk is full.";
        }

        var isOpen = status is IggyStatus.TransientNotCommitted or IggyStatus.AlreadyApplied or IggyStatus.RequestTooOld or IggyStatus.PollTimedOut;
        return new(IggyFailure.Refused, status, isOpen, $"The server rejected {command}: {status} ({(uint)status}). {hint}".TrimEnd()) { Hint = hint };
    }

    internal static IggyException Incompatible(IggyCommand command, uint offered, VersionWindow accepted)
    {
        var wanted = accepted.Newest == 0 ? "It does not report the versions it accepts" : $"It accepts {accepted}";
        var supported = $"Iggy {VsrDialect.Instance.ServerVersion} to {VsrDialect.Latest.ServerVersion}";
        var advice = accepted switch
        {
            { Newest: 0 } => $"Use {supported}.",
            _ when accepted.Oldest > VersionWindow.Ours.Newest => $"The server is newer than this client: upgrade Chirps, or use {supported}.",
            _ when accepted.Newest < VersionWindow.Ours.Oldest => $"The server is older than this client: upgrade it to {supported}.",
            _ => $"Leave {nameof(IggyClientOptions.VsrProtocolVersion)} at its default, or use {supported}.",
        };
        var message = $"The server rejected {command}: {IggyStatus.IncompatibleProtocol} ({(uint)IggyStatus.IncompatibleProtocol}). "
            + $"The client offered protocol {VsrDialect.Text(offered)}. {wanted}; this client supports {VersionWindow.Ours}. {advice}";
        return new(IggyFailure.Refused, IggyStatus.IncompatibleProtocol, mayHaveTakenEffect: false, message) { Accepted = accepted };
    }

    internal static IggyException SessionEnded(IggyCommand command)
        => new(IggyFailure.ConnectionLost, IggyStatus.SessionExpired, mayHaveTakenEffect: true, $"The session ended before {command} was answered; its outcome is unknown.");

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

    /// <summary>Returns this error for a call that consists of several requests, whose effect differs from that of the failed one.</summary>
    internal IggyException WithEffect(bool mayHaveTakenEffect)
        => new(Failure, Status, mayHaveTakenEffect, mayHaveTakenEffect ? $"{Message} An earlier attempt may have taken effect." : Message, this);
}
