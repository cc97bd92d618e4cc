using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.Logging;

namespace Chirps.Postgres;

/// <summary>Names the channels that do not have the configured retention. It changes none, because an operator may have chosen their times.</summary>
internal static partial class RetentionWarning
{
    private const int NamesMax = 5;

    /// <exception cref="StoreException">The store has failed.</exception>
    public static async Task LogAsync(IChannelStore store, TimeSpan retention, ILogger log, CancellationToken cancellationToken)
    {
        var channels = retention > TimeSpan.Zero ? await store.ListAsync(cancellationToken).ConfigureAwait(false) : [];
        string[] differing = [.. channels.Where(channel => !HasOwnRule(channel.Name) && channel.Limit != retention).Select(static channel => channel.Name).Order()];
        if (differing.Length > 0)
        {
            var more = differing.Length > NamesMax ? $" and {differing.Length - NamesMax} more" : "";
            LogRetentionDiffers(log, string.Join(", ", differing.Take(NamesMax)) + more);
        }
    }

    private static bool HasOwnRule(string channel) => DurableChannels.IsReserved(channel) || DurableChannels.IsOfProvider(channel) || DurableChannels.HasDeadLetters(channel);

    [LoggerMessage(3311, LogLevel.Warning, "Retention applies only to new channels, and these have another one: {Channels}. Change it with 'chirps channels NAME --retain TIME'")]
    private static partial void LogRetentionDiffers(ILogger logger, string channels);
}
