using System.Net;

namespace Chirps.Tests.Documents;

/// <summary>The example of docs/reference/consumers.md.</summary>
internal static class ConsumerExample
{
    public static void Run(IMesh mesh, ChannelExample.Charges charges)
    {
        // <sample>
        var options = new ConsumeOptions
        {
            Concurrency = 16,
            Start = ConsumeStart.End, // only while the group is new
            Retry = new RetryOptions
            {
                Decide = exception => exception switch
                {
                    FormatException => RetryDecision.DeadLetter,
                    HttpRequestException { StatusCode: HttpStatusCode.TooManyRequests } => RetryDecision.After(TimeSpan.FromMinutes(1)),
                    _ => RetryDecision.Default,
                },
            },
        };
        using var billing = mesh.Consume<Order>("orders", "billing", (order, message, stop) => charges.ChargeAsync(order, stop), options);
        // </sample>
    }
}
