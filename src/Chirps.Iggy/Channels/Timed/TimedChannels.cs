using System.Globalization;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed.Core;

namespace Chirps.Channels.Timed;

/// <summary>The reserved channels of delayed and recurring messages. Each has one partition. Version 0.6.0 reads none of them.</summary>
internal static class TimedChannels
{
    /// <summary>A channel without messages. Its groups choose the node that forwards delayed messages, and the one that publishes each recurring message.</summary>
    public const string Owners = "chirps.timers";

    /// <summary>The channel whose newest message shows the time of a store that has no other clock.</summary>
    public const string Clock = "chirps.clock";

    public const string RecurringPrefix = "chirps.recurring/";

    private const string DayPrefix = "chirps.delayed/";
    private const string DayFormat = "yyyy-MM-dd";

    /// <summary>Returns the channel with the messages that are due on a day in UTC.</summary>
    public static string Of(DateOnly day) => DayPrefix + day.ToString(DayFormat, CultureInfo.InvariantCulture);

    public static string Of(Guid delayed) => Of(DayOf(DelayedId.DueAt(delayed)));

    public static DateOnly DayOf(DateTimeOffset time) => DateOnly.FromDateTime(time.UtcDateTime);

    /// <returns><see langword="null"/> for other channels.</returns>
    public static DateOnly? DayOf(string channel)
    {
        var date = channel.StartsWith(DayPrefix, StringComparison.Ordinal) ? channel.AsSpan(DayPrefix.Length) : default;
        return DateOnly.TryParseExact(date, DayFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out var day) ? day : null;
    }

    /// <summary>Returns the days among some channels, in order.</summary>
    public static DateOnly[] DaysAmong(IEnumerable<ChannelSummary> channels) => [.. channels.Select(static channel => DayOf(channel.Name)).OfType<DateOnly>().Order()];

    public static bool IsOfRecurring(string channel) => channel.StartsWith(RecurringPrefix, StringComparison.Ordinal);

    /// <returns><see langword="null"/> for other channels.</returns>
    public static ChannelLayout? LayoutOf(string channel)
    {
        if (channel == Clock)
        {
            return new ChannelLayout(1, TimeSpan.FromHours(1));
        }

        return channel == Owners || IsOfRecurring(channel) || DayOf(channel) is not null ? new ChannelLayout(1, TimeSpan.MaxValue) : null;
    }
}
