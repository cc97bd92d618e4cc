using Chirps.Channels.Queuing;
using Chirps.Channels.Stores;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Monitoring;

/// <summary>Reports an outbox whose oldest message does not leave, whatever the reason is. A server may take a send and never answer, which is no error for a long time.</summary>
internal sealed class OutboxWatch : IAsyncDisposable
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);

    private readonly Outbox _outbox;
    private readonly StoreLink _link;
    private readonly DurableHealth _health;
    private readonly TimeProvider _time;
    private readonly GuardedLoop _loop;

    public OutboxWatch(Outbox outbox, StoreLink link, DurableHealth health, TimeProvider time, ILogger log)
    {
        (_outbox, _link, _health, _time) = (outbox, link, health, time);
        _loop = new GuardedLoop("Watching the outbox", WatchAsync, log, time);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task WatchAsync(CancellationToken stopping)
    {
        using var problem = _health.Track(ProblemKind.Outbox);
        while (true)
        {
            var changed = _outbox.Changed.Next;
            if (_outbox.Oldest is not { } oldest)
            {
                await changed.WaitAsync(stopping).ConfigureAwait(false);
                continue;
            }

            for (var unexplained = TimeSpan.Zero; _outbox.Oldest == oldest;)
            {
                if (unexplained >= DurableProblem.SilenceTime)
                {
                    problem.Report($"the server at {_link.Address} has not confirmed its oldest message for more than {DurableProblem.SilenceTime.TotalSeconds} s");
                }

                await Task.Delay(_period, _time, stopping).ConfigureAwait(false);

                // While the link names a reason, the status already has a problem.
                if (_link.Problem is null)
                {
                    unexplained += _period;
                }
            }

            problem.Clear();
        }
    }
}
