using Chirps.Iggy.Backend;

namespace Chirps.Channels.Stores;

/// <summary>How a channel is created.</summary>
/// <param name="Partitions">The number of partitions.</param>
/// <param name="Retention">How long messages are kept. Zero means the store's default, which is normally forever.</param>
/// <param name="ReplacesRetention">Whether an existing channel gets this retention too.</param>
internal sealed record ChannelLayout(int Partitions, TimeSpan Retention, bool ReplacesRetention = false)
{
    /// <summary>The embedded server and PostgreSQL count it from the newest entry, so that the progress of groups outlasts a time without consumers.</summary>
    private static readonly TimeSpan _groupLogRetention = TimeSpan.FromDays(1);

    private static readonly TimeSpan _seedsRetention = TimeSpan.FromMinutes(5);

    /// <summary>Returns the layout for configured values. Inboxes and the channels of groups and seeds have their own.</summary>
    public static ChannelLayout Of(string channel, int partitions, TimeSpan retention) => new(DurableChannels.PartitionsOf(channel, partitions), channel switch
    {
        DurableChannels.GroupLog => _groupLogRetention,
        DurableChannels.Seeds => _seedsRetention,
        DurableChannels.Steering => TimeSpan.MaxValue,
        _ when DurableChannels.IsOfSettled(channel) => TimeSpan.MaxValue,
        _ => retention,
    });
}
