using Microsoft.Extensions.Logging;

namespace Chirps.SignalR;

/// <summary>The log events of the backplane.</summary>
internal sealed partial class BackplaneLog(ILogger logger)
{
    [LoggerMessage(7001, LogLevel.Warning, "Closed the SignalR connection {ConnectionId}, because more than {Bytes} bytes waited for its client")]
    public partial void LogSlowClient(string connectionId, int bytes);

    [LoggerMessage(7002, LogLevel.Warning, "The SignalR connection {ConnectionId} misses messages, because their sender does not have its hub protocol {Protocol}")]
    public partial void LogMissingProtocol(string connectionId, string protocol);

    [LoggerMessage(7003, LogLevel.Warning, "Ignored a message of {Sender} on {Topic} that the SignalR backplane cannot read. Further ones are not logged")]
    public partial void LogUnreadable(NodeId sender, string topic);
}
