using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Chirps.Channels.Timed;

namespace Chirps.Hosting.Schedules;

/// <summary>The registration of a recurring message, and its decisions. Reads no clock.</summary>
/// <param name="Name">Its name, channel and key.</param>
/// <param name="Schedule">Its cron expression.</param>
/// <param name="Zone">The time zone of that expression.</param>
internal sealed record RecurringRule(string Name, string Schedule, TimeZoneInfo Zone)
{
    /// <summary>Returns the id of an occurrence, which is the same on all nodes.</summary>
    public Guid IdOf(DateTimeOffset dueAt)
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{dueAt.ToUnixTimeSeconds()} {Name}");
        return new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 16), bigEndian: true);
    }

    /// <summary>Returns the next step. Each occurrence since this node's start is published. Of those that were missed before, only the latest is.</summary>
    /// <param name="now">The time of the store.</param>
    /// <param name="startedAt">When this node registered the message.</param>
    /// <param name="stored">The stored progress.</param>
    public ScheduleStep Decide(DateTimeOffset now, DateTimeOffset startedAt, RecurringProgress stored)
    {
        var cron = new CronSchedule(Schedule, Zone, startedAt);
        var progress = new ScheduleProgress(stored.Schedule, stored.DoneUntil, stored.Next);
        var own = cron.ProgressAt(stored.DoneUntil);
        if (own.Schedule != stored.Schedule)
        {
            // This expression has rested while another one was in use. It is stored at once, so that the other one rests now.
            var step = cron.Decide(now, progress);
            return step is ScheduleStep.Wait ? new ScheduleStep.Begin(own) : step;
        }

        DateTimeOffset[] horizons = [startedAt, own.Next];
        var horizon = horizons.Max();
        return cron.Decide(horizon < now ? horizon : now, progress);
    }

    /// <summary>Returns the progress with which all occurrences after a time are open.</summary>
    public RecurringProgress ProgressSince(DateTimeOffset firstUse) => ToStored(new CronSchedule(Schedule, Zone, firstUse).ProgressAt(firstUse), lastDueAt: null);

    public static RecurringProgress ToStored(ScheduleProgress progress, DateTimeOffset? lastDueAt) => new(progress.Schedule, progress.DoneUntil, progress.Next, lastDueAt);
}
