using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.EventStream;

/// <summary>Reports the events that subscribers of this process did not get, because they expect another type. Only the subscriber's side knows that type. Thread-safe.</summary>
internal sealed partial class OtherTypeReports(ILogger<OtherTypeReports> log)
{
    /// <summary>At this many reports, they are forgotten, and can be made again.</summary>
    private const int ReportsMax = 100_000;

    /// <summary>The scope is a subscription for <c>OnErrorAsync</c>, and a namespace for the log.</summary>
    private readonly ConcurrentDictionary<(object? Scope, Type? Found, Type Wanted), bool> _reported = new();
    private int _count;

    /// <summary>Logs each new type, and calls <c>OnErrorAsync</c> for it. Does not throw, because the other events of the batch are handled.</summary>
    public async Task ReportAsync(IIncomingGrainCallContext delivery, object? subscription, EventBatch batch)
    {
        foreach (var (found, wanted) in batch.LeftOut ?? [])
        {
            var name = found?.ToString() ?? "null";
            if (IsNew(batch.StreamId.GetNamespace(), found, wanted))
            {
                LogLeftOut(log, batch.StreamId, name, wanted);
            }

            if (IsNew(subscription, found, wanted))
            {
                var error = new InvalidCastException($"Stream {batch.StreamId} has events of type {name}. This subscription expects {wanted}, and does not get them.");
                await CallOnErrorAsync(delivery, subscription, error).ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>The interface of the delivery is internal to Orleans, and its later versions add parameters.</summary>
    private static async Task CallOnErrorAsync(IIncomingGrainCallContext delivery, object? subscription, Exception error)
    {
        var method = delivery.Request.GetInterfaceType().GetMethod("ErrorInStream")!;
        await (Task)method.Invoke(delivery.Request.GetTarget(), [subscription, error, .. new object?[method.GetParameters().Length - 2]])!;
    }

    private bool IsNew(object? scope, Type? found, Type wanted)
    {
        var isNew = _reported.TryAdd((scope, found, wanted), true);
        if (isNew && Interlocked.Increment(ref _count) % ReportsMax == 0)
        {
            _reported.Clear();
        }

        return isNew;
    }

    [LoggerMessage(4185, LogLevel.Warning, "Stream {Stream} has events of type {Found}, which are left out for subscribers of {Wanted}. This is logged once for its namespace")]
    private static partial void LogLeftOut(ILogger logger, StreamId stream, string found, Type wanted);
}
