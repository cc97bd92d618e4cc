using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Subscribing;

/// <content>Log messages about reading, shared by all readers.</content>
internal sealed partial class ChannelReader
{
    [LoggerMessage(3250, LogLevel.Debug, "Reading durable messages is waiting: {Why}")]
    internal static partial void LogWaiting(ILogger logger, string why);

    [LoggerMessage(3251, LogLevel.Error, "Unexpected error while reading durable messages; trying again")]
    internal static partial void LogBroken(ILogger logger, Exception exception);

    [LoggerMessage(3252, LogLevel.Warning, "Partition {Partition} of channel {Channel} was emptied or lost its newest messages. Reading continues at offset {First}")]
    internal static partial void LogEmptied(ILogger logger, int partition, string channel, ulong first);

    [LoggerMessage(3253, LogLevel.Warning, "Messages {First} to {Last} of partition {Partition} of channel {Channel} are damaged, or were removed before they were read. Reading continues after them")]
    internal static partial void LogMissing(ILogger logger, ulong first, ulong last, int partition, string channel);

    [LoggerMessage(3254, LogLevel.Debug, "Storing the progress in partition {Partition} of channel {Channel} failed and will be retried: {Why}")]
    internal static partial void LogNotKept(ILogger logger, int partition, string channel, string why);

    [LoggerMessage(3307, LogLevel.Information,
        "A reader stops in partition {Partition} of channel {Channel} before the store has confirmed its progress. Messages that it has processed may be delivered again")]
    internal static partial void LogLastNotKept(ILogger logger, int partition, string channel);

    [LoggerMessage(3257, LogLevel.Warning, "A subscriber of topic {Topic} never disposes its durable messages. All but the newest count as processed, and may be lost in a crash")]
    internal static partial void LogCareless(ILogger logger, string topic);
}
