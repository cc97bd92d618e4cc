using System.Diagnostics;
using Chirps.Rivals.Clients;

namespace Chirps.Rivals.Workers;

/// <summary>Requests and messages that are not stored.</summary>
internal sealed class MessageWorkloads(IClient client, FlowControl flow)
{
    private static int Block => FlowControl.Window / 16;

    public Task<Measurement> RequestAsync(int concurrency, TimeSpan time) => Loops.RunAsync(concurrency, time, RequestOnceAsync);

    public Task<Measurement> RequestAtRateAsync(int rate, TimeSpan time) => Loops.RunAtRateAsync(rate, time, RequestOnceAsync);

    /// <summary>Sends as fast as the flow control allows, and ends when every receiver has handled every message.</summary>
    public async Task<Measurement> SendAsync(string topic, TimeSpan time)
    {
        int[] receivers = topic == Topics.FourSubscribers ? [1, 2, 3, 4] : [1];
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var start = Stopwatch.GetTimestamp();
        var count = 0L;
        for (; Stopwatch.GetElapsedTime(start) < time; count += Block)
        {
            await flow.WaitAsync(receivers, FlowControl.Window - Block);
            for (var number = 1; number <= Block; number++)
            {
                await client.SendAsync(topic, number == Block ? Bodies.Marked : Bodies.Unmarked);
            }

            flow.CountSent(receivers, Block);
        }

        await flow.WaitAsync(receivers, 0);
        await client.DrainAsync();
        return Measurement.Of(count, Stopwatch.GetElapsedTime(start), [], GC.GetTotalAllocatedBytes(precise: true) - allocated);
    }

    /// <summary>Publishes one message after the other, each confirmed by its only subscriber, and returns the longest time that one took.</summary>
    public async Task<TimeSpan> LongestPublishAsync(TimeSpan time)
    {
        var longest = TimeSpan.Zero;
        for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; await Task.Delay(5))
        {
            var before = Stopwatch.GetTimestamp();
            await client.SendAsync(Topics.OneSubscriber, Bodies.Marked);
            await client.DrainAsync();
            flow.CountSent([1], 1);
            await flow.WaitAsync([1], 0);
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(before).Ticks));
        }

        return longest;
    }

    private async ValueTask RequestOnceAsync()
    {
        if ((await client.RequestAsync(Bodies.Unmarked)).Length != Bodies.Size)
        {
            throw new InvalidDataException("The reply has another length than the request.");
        }
    }
}
