using System.Text;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.DeadLetters;

/// <summary>
/// The rule for dead letters of all readers: a message counts as processed only when its dead letter is stored or in the outbox. Until then, storing is repeated and reported as a problem.
/// </summary>
internal static partial class DeadLetterWriter
{
    private const long LongestPauseMilliseconds = 1000;

    /// <summary>Returns why the messages of a channel or topic get no dead letters and stay where they are; <see langword="null"/> if they get them.</summary>
    public static string? WhyNone(string channel)
    {
        if (DurableChannels.HasDeadLetters(channel))
        {
            return "already in a dead-letter channel";
        }

        return Encoding.UTF8.GetByteCount(channel + DurableChannels.DeadLetterSuffix) > IggyLimits.NameBytesMax ? "the name of its channel would be too long" : null;
    }

    /// <summary>Stores a dead letter.</summary>
    /// <param name="dead">The origin of the message.</param>
    /// <param name="tryStore">Makes one attempt. Returns the reason if it failed.</param>
    /// <param name="isAbandoned">Returns whether the reader stops. The message is then delivered again later.</param>
    /// <param name="health">Gets the problem.</param>
    /// <param name="log">The logger of the reader.</param>
    /// <returns>Whether it is stored.</returns>
    public static async Task<bool> WriteAsync(DeadLetterHeaders dead, Func<Task<string?>> tryStore, Func<bool> isAbandoned, DurableHealth health, ILogger log)
    {
        using var problem = health.Track(ProblemKind.DeadLetter, dead.Channel);
        var pause = new PartitionPause();
        while (await TryAsync(tryStore).ConfigureAwait(false) is { } reason)
        {
            if (isAbandoned())
            {
                return false;
            }

            if (!problem.IsReported)
            {
                LogNotStored(log, dead.Channel, dead.Partition, dead.Offset, reason);
                problem.Report(reason);
            }

            await Task.Delay(pause.Begin(0, LongestPauseMilliseconds)).ConfigureAwait(false);
        }

        problem.Clear();
        health.CountDeadLetter();
        return true;
    }

    private static async Task<string?> TryAsync(Func<Task<string?>> tryStore)
    {
        try
        {
            return await tryStore().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is StoreException or ArgumentException)
        {
            return exception.Message;
        }
    }

    [LoggerMessage(3272, LogLevel.Warning, "The dead letter for the message of channel {Channel}, partition {Partition}, offset {Offset}, could not be stored, and will be retried: {Reason}",
        EventName = "LogNotBuried")]
    private static partial void LogNotStored(ILogger logger, string channel, int partition, ulong offset, string reason);
}
