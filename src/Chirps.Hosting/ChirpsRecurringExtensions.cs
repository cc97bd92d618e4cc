using System.Text;
using Chirps.Hosting.Schedules;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Adds recurring messages to a host with <c>AddChirps</c>.</summary>
public static class ChirpsRecurringExtensions
{
    private const int NameBytesMax = 200;

    /// <summary>
    /// Publishes a <see cref="RecurringMessage"/> to a durable channel, at least once for each occurrence of a cron expression. One of the nodes that make this call does it.
    /// Receive it with <c>AddConsumer</c>.
    /// </summary>
    /// <remarks>While no such node runs, nothing is published. One message then makes up for the missed occurrences.</remarks>
    /// <param name="services">The services of the host.</param>
    /// <param name="name">The channel, and the key of the messages: 1 to 200 bytes of UTF-8.</param>
    /// <param name="schedule">A cron expression with five fields, such as <c>0 3 * * *</c>, or with a sixth one for seconds in front.</param>
    /// <param name="timeZone">The time zone of the expression; <see langword="null"/> for UTC.</param>
    /// <exception cref="ArgumentException">The name or the expression is not valid, or the name was already added.</exception>
    public static IServiceCollection AddRecurringMessage(this IServiceCollection services, string name, string schedule, TimeZoneInfo? timeZone = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (Encoding.UTF8.GetByteCount(name) > NameBytesMax || DurableChannels.IsReserved(name))
        {
            throw new ArgumentException($"The name must have at most {NameBytesMax} bytes of UTF-8, and must not start with {DurableChannels.ReservedPrefix}", nameof(name));
        }

        if (services.Any(service => !service.IsKeyedService && service.ImplementationInstance is RecurringRule other && other.Name == name))
        {
            throw new ArgumentException($"The recurring message '{name}' was already added.", nameof(name));
        }

        var rule = new RecurringRule(name, schedule, timeZone ?? TimeZoneInfo.Utc);
        _ = new CronSchedule(schedule, rule.Zone, DateTimeOffset.UtcNow); // checks the expression
        var added = new HandlerClass((_, mesh) => mesh.CreateRecurring(rule)) { FindFaultAsync = static _ => Task.FromResult<Exception?>(null) };
        return added.AddTo(services.AddSingleton(rule), typeof(RecurringMessage));
    }
}
