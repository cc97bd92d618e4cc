using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Embedded.Log;

internal sealed partial class PartitionLog
{
    [LoggerMessage(3100, LogLevel.Warning, "Removed {Bytes} unreadable bytes at the end of the log in {Directory}. Either a crash interrupted a write, "
        + "or the file was damaged and confirmed messages from offset {NextOffset} on are lost")]
    private static partial void LogTorn(ILogger logger, long bytes, string directory, ulong nextOffset);

    [LoggerMessage(3101, LogLevel.Error, "Stored messages in {Directory} are damaged or missing: from offset {Offset} to {NextOffset} (exclusive)")]
    private static partial void LogDamaged(ILogger logger, string directory, ulong offset, ulong nextOffset);

    [LoggerMessage(3102, LogLevel.Error, "The disk of a log is full; appends are rejected until space is available")]
    private static partial void LogFull(ILogger logger);

    [LoggerMessage(3103, LogLevel.Information, "The disk of a log has space again; appends are accepted")]
    private static partial void LogHasRoom(ILogger logger);

    [LoggerMessage(3104, LogLevel.Error, "Writing a log failed; the next append starts a new segment")]
    private static partial void LogFailed(ILogger logger, Exception failure);

    [LoggerMessage(3105, LogLevel.Information, "A failed log has recovered and continues at offset {NextOffset}")]
    private static partial void LogRescued(ILogger logger, ulong nextOffset);

    [LoggerMessage(3107, LogLevel.Warning, "Messages were stored while the clock was ahead; they expire as if they had been stored now")]
    private static partial void LogClockWasAhead(ILogger logger);

    [LoggerMessage(3106, LogLevel.Warning, "Could not truncate a failed segment; it may contain unconfirmed messages")]
    private static partial void LogNotCut(ILogger logger, Exception failure);

    [LoggerMessage(3108, LogLevel.Error, "The newest segment of the log in {Directory} is missing, and its messages are lost. The log continues at offset {NextOffset}")]
    private static partial void LogEndMissing(ILogger logger, string directory, ulong nextOffset);

    [LoggerMessage(3109, LogLevel.Error, "Writing to the log in {Directory} failed. No message is confirmed until a write succeeds")]
    private static partial void LogNotWritten(ILogger logger, string directory, Exception failure);
}
