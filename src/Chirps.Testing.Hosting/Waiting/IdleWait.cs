using System.Diagnostics;
using Chirps.Hosting;

namespace Chirps.Testing;

/// <summary>Waits until the consumers of some nodes have handled all messages.</summary>
internal static class IdleWait
{
    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    /// <remarks>
    /// A handler can publish to a channel that was just seen empty, and finish before its own is looked at. So it takes two empty backlogs in a row, with no message stored in between.
    /// </remarks>
    public static async Task RunAsync(Func<Mesh[]> nodes, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var limit = HandlerTimeout.OrForever(timeout ?? _defaultTimeout);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, TimeSpan.Zero, nameof(timeout));
        var start = Stopwatch.GetTimestamp();
        var before = await Backlog.ReadAsync(nodes(), cancellationToken).ConfigureAwait(false);
        while (true)
        {
            var now = await Backlog.ReadAsync(nodes(), cancellationToken).ConfigureAwait(false);
            var grown = now.Ends.Except(before.Ends).Select(static end => $"new messages in channel '{end.Channel}'");
            string[] waiting = [.. (now.Waiting.Count > 0 ? now.Waiting : before.Waiting.Concat(grown)).Distinct()];
            if (waiting.Length == 0)
            {
                return;
            }

            if (Stopwatch.GetElapsedTime(start) >= limit)
            {
                throw new TimeoutException($"Messages still wait after {limit.TotalSeconds} s: {string.Join("; ", waiting)}. The log has the exceptions of handlers that are being retried.");
            }

            before = now;
            await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
        }
    }
}
