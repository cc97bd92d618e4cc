using Chirps.Hosting;
using Chirps.Testing;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The examples of docs/reference/timed.md.</summary>
internal static class TimedExample
{
    public static async Task DelayAsync(IMesh mesh, int orderId)
    {
        // <sample>
        DelayedMessage expiry = await mesh.PublishAtAsync("orders.unpaid", orderId, DateTimeOffset.UtcNow.AddMinutes(30));

        // When the order is paid:
        await mesh.CancelDelayedAsync(expiry);
        // </sample>
    }

    public static void Add(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddRecurringMessage("reports.nightly", "0 3 * * *"); // at 03:00 UTC
        builder.Services.AddConsumer<RecurringMessage, NightlyReport>("reports.nightly", "reports", new ConsumeOptions
        {
            Start = ConsumeStart.End, // a new group leaves out earlier nights
            HandoverTimeout = TimeSpan.FromHours(1), // a new node does not interrupt a long run
        });
        // </sample>
    }

    public static async Task TestAsync(IMesh mesh)
    {
        // <sample>
        await mesh.MakeDelayedDueAsync(within: TimeSpan.FromMinutes(30));
        await mesh.PublishAsync("reports.nightly", new RecurringMessage("reports.nightly", DateTimeOffset.UtcNow));
        // </sample>
    }
}

// <sample>
internal sealed class NightlyReport(IReports reports) : IMeshHandler<RecurringMessage>
{
    public async ValueTask HandleAsync(RecurringMessage value, MeshMessage<RecurringMessage> message, CancellationToken cancellationToken)
        => await reports.WriteAsync(value.DueAt, cancellationToken);
}
// </sample>

internal interface IReports
{
    Task WriteAsync(DateTimeOffset night, CancellationToken cancellationToken);
}
