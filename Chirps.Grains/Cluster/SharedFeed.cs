using System.Threading.Channels;

namespace Chirps.Grains.Cluster;

/// <summary>
/// Publishes what all nodes see, membership and key-values, on one silo. The others keep the last events, and a new observer starts with them, so that none is missed and some are repeated.
/// </summary>
internal static class SharedFeed
{
    private const int TermShift = 40; // 2^40 events in a term, 2^24 terms

    /// <summary>The mesh detects a dead node within two seconds; this is twice as long, to be safe.</summary>
    private static readonly TimeSpan _age = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Returns the number of an event in the cluster's one sequence. It also grows when another node takes over, which counts its own events. The first observer's numbers are those of its node.
    /// </summary>
    public static ulong Number(uint term, ulong number) => ((ulong)term << TermShift) | number;

    public static async Task RunAsync<TChange, TEvent>(ClusterView view, ChannelReader<TChange> changes, Func<TChange, TEvent> map, Func<List<TEvent>, Task> publish, CancellationToken stopping)
    {
        var retained = new Retained<TEvent>(_age, static _ => 0);
        var orderChanges = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        void OnOrderChanged() => orderChanges.Writer.TryWrite(true);
        view.OrderChanged += OnOrderChanged;
        try
        {
            var (change, orderChange) = (changes.WaitToReadAsync(stopping).AsTask(), orderChanges.Reader.WaitToReadAsync(stopping).AsTask());
            while (true)
            {
                await await Task.WhenAny(change, orderChange);
                _ = orderChanges.Reader.TryRead(out _);
                // Read once per round, so that each event is either published or kept.
                var isObserver = view.IsObserver;
                var events = isObserver ? retained.Take(static _ => true) : [];
                while (changes.TryRead(out var one))
                {
                    if (isObserver)
                    {
                        events.Add(map(one));
                    }
                    else
                    {
                        retained.Add(map(one));
                    }
                }

                if (events.Count > 0)
                {
                    await publish(events);
                }

                if (change.IsCompleted && !await change)
                {
                    return;
                }

                // Only one pending wait of each kind, because abandoned ones would accumulate.
                if (change.IsCompleted)
                {
                    change = changes.WaitToReadAsync(stopping).AsTask();
                }

                if (orderChange.IsCompleted)
                {
                    orderChange = orderChanges.Reader.WaitToReadAsync(stopping).AsTask();
                }
            }
        }
        finally
        {
            view.OrderChanged -= OnOrderChanged;
        }
    }
}
