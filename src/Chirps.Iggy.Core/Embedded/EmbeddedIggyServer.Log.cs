using System.Net;
using Chirps.Iggy.Protocol.Dialects;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Embedded;

public sealed partial class EmbeddedIggyServer
{
    [LoggerMessage(3120, LogLevel.Debug, "The embedded Iggy server listens on {Endpoint} and keeps its data in {Directory}")]
    private static partial void LogStarted(ILogger logger, IPEndPoint endpoint, string directory);

    [LoggerMessage(3121, LogLevel.Information, "The embedded Iggy server on {Endpoint} has stopped")]
    private static partial void LogStopped(ILogger logger, IPEndPoint endpoint);

    [LoggerMessage(3122, LogLevel.Warning, "Could not accept a connection")]
    private static partial void LogNotAccepted(ILogger logger, Exception failure);

    [LoggerMessage(3123, LogLevel.Debug, "A connection failed during setup: {Reason}")]
    private static partial void LogRefused(ILogger logger, string reason);

    [LoggerMessage(3124, LogLevel.Error, "A connection was closed because of an internal error of the server")]
    private static partial void LogBroken(ILogger logger, Exception failure);

    [LoggerMessage(3126, LogLevel.Warning, "Rejected the client {Client}: it uses version {Version} of the Iggy protocol, and the server accepts {Accepted}")]
    private static partial void LogVersionRefused(ILogger logger, IPEndPoint client, string version, VersionWindow accepted);

    [LoggerMessage(3127, LogLevel.Warning, "Denied {Node} access to topic {Topic}: only {Owner} may change its inbox and read position")]
    private static partial void LogTrespassed(ILogger logger, string node, string topic, string owner);

    [LoggerMessage(3133, LogLevel.Information, "The TLS handshake of the client {Client} has failed: {Reason}. This store accepts only nodes of its mesh. "
        + "Other programs need a separate server: chirps iggy serve, or Iggy")]
    private static partial void LogStranger(ILogger logger, IPEndPoint client, string reason);
}
