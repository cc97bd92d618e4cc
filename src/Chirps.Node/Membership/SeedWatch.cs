using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Resolves the names of the seeds: with growing pauses until the first answer, then periodically, because the addresses behind a name change.</summary>
/// <remarks>A name that cannot be resolved yet does not prevent the start: nodes of a cluster often start before the names of the others exist.</remarks>
internal sealed partial class SeedWatch : IDisposable
{
    private static readonly TimeSpan _firstPause = TimeSpan.FromMilliseconds(500);

    /// <summary>The longest pause of a node that knows no other member: the names may have led to outdated addresses, or to the node itself.</summary>
    private static readonly TimeSpan _alonePause = TimeSpan.FromSeconds(4);

    private readonly IReadOnlyList<string> _seeds;
    private readonly SeedNames _names;
    private readonly TimeSpan _refresh;
    private readonly Func<IReadOnlyList<MemberAddress>, bool> _join;
    private readonly Func<bool> _isAlone;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private HashSet<MemberAddress> _joinedSeeds = [];
    private bool _hasProblem;

    /// <summary>Starts the look-ups.</summary>
    /// <param name="seeds"><c>host:port</c> each.</param>
    /// <param name="resolver">Resolves one name.</param>
    /// <param name="refresh">The pause after an answer, and the longest pause without one.</param>
    /// <param name="join">
    /// Receives the addresses whenever they have changed. Returns <see langword="false"/> if it could not use them and must be called again soon. Called by one thread at a time.
    /// </param>
    /// <param name="isAlone">Returns whether no other member is known yet. The names are then resolved again soon, whatever the answer was.</param>
    /// <param name="clock">The clock for the pauses.</param>
    /// <param name="logger">Receives names that cannot be resolved.</param>
    public SeedWatch(IReadOnlyList<string> seeds, NameResolver resolver, TimeSpan refresh, Func<IReadOnlyList<MemberAddress>, bool> join, Func<bool> isAlone, TimeProvider clock, ILogger logger)
    {
        _seeds = seeds;
        _names = new SeedNames(seeds, resolver, clock);
        _refresh = refresh;
        _join = join;
        _isAlone = isAlone;
        _clock = clock;
        _logger = logger;
        Ended = Task.Run(() => LoopGuard.RunAsync("Resolving seeds", RunAsync, _logger, _clock, _stopping.Token));
    }

    /// <summary>Completes when the last look-up has ended.</summary>
    public Task Ended { get; }

    /// <summary>Stops the look-ups. A running one may end later.</summary>
    public void Dispose() => _stopping.Cancel();

    private async Task RunAsync(CancellationToken stopping)
    {
        var pause = _firstPause;
        try
        {
            while (true)
            {
                var done = await TryOnce(stopping).ConfigureAwait(false);
                if (done && _seeds.All(Endpoints.IsLiteral))
                {
                    return;
                }

                var isAlone = _isAlone();
                // Once all names are known and another member was found, the refresh interval applies. Until then the
                // pauses grow from a short one, and stay short for a node that is alone although the names are known.
                var most = done && _alonePause < _refresh ? _alonePause : _refresh;
                await Task.Delay(done && !isAlone ? _refresh : pause, _clock, stopping).ConfigureAwait(false);
                pause = done && !isAlone ? _firstPause : new Backoff(_firstPause, most).Next(pause);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
        }
    }

    /// <returns>Whether all names are known and the addresses were accepted.</returns>
    private async Task<bool> TryOnce(CancellationToken stopping)
    {
        try
        {
            var (found, problem) = await _names.ResolveAsync(stopping).ConfigureAwait(false);
            Report(problem);
            if (!_joinedSeeds.SetEquals(found))
            {
                if (!_join(found))
                {
                    return false;
                }

                _joinedSeeds = [.. found];
            }

            return problem is null;
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            Report(exception.Message);
            return false;
        }
    }

    /// <summary>Logs a problem, or its end. The end also flushes the count of repeated warnings, which would otherwise follow up to a minute later.</summary>
    private void Report(string? problem)
    {
        if (problem is not null)
        {
            LogUnknown(problem);
        }
        else if (_hasProblem)
        {
            LogResolved();
        }

        _hasProblem = problem is not null;
    }

    [LoggerMessage(2030, LogLevel.Warning, "{Problem}; trying again")]
    private partial void LogUnknown(string problem);

    [LoggerMessage(2037, LogLevel.Information, "All seeds have an address now")]
    private partial void LogResolved();
}
