using System.Net;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>Resolves the names of seeds, all at once, so that a silent name server delays no other seed. Not thread-safe.</summary>
/// <param name="seeds"><c>host:port</c> each.</param>
/// <param name="resolver">Resolves one name.</param>
/// <param name="clock">The clock for timeouts.</param>
internal sealed class SeedNames(IReadOnlyList<string> seeds, NameResolver resolver, TimeProvider clock)
{
    /// <summary>How long to wait for more answers once one seed is known.</summary>
    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The last answer for each seed. It stays in use until there is a new one, because name servers can fail for a moment.</summary>
    private readonly Dictionary<string, MemberAddress[]> _last = [];

    private readonly Dictionary<string, Task<MemberAddress[]>> _pending = [];

    /// <summary>Resolves all names. A slow look-up continues in the background, and the next call uses its answer.</summary>
    /// <returns>All known addresses, those of one host in the order of its answer, and a description of the seeds that could not be resolved.</returns>
    /// <exception cref="ArgumentException">A seed is not <c>host:port</c>.</exception>
    public async Task<(IReadOnlyList<MemberAddress> Addresses, string? Problem)> ResolveAsync(CancellationToken cancellationToken)
    {
        foreach (var seed in seeds)
        {
            if (!Endpoints.TrySplit(seed, out var host, out var port))
            {
                throw new ArgumentException($"'{seed}' is not a seed: use host:port, with a port from 1 to 65535.");
            }

            if (!_pending.ContainsKey(seed))
            {
                _pending[seed] = AskAsync(host, port, cancellationToken);
            }
        }

        await WaitAsync(cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        var unknown = new List<string>();
        foreach (var (seed, answer) in _pending.Where(static one => one.Value.IsCompleted).ToArray())
        {
            _ = _pending.Remove(seed);
            if (answer.IsCompletedSuccessfully)
            {
                _last[seed] = answer.Result;
            }
            else
            {
                unknown.Add($"{seed} ({answer.Exception?.InnerException?.Message ?? "the look-up was canceled"})");
            }
        }

        unknown.AddRange(_pending.Keys.Select(static seed => $"{seed} (the name server has not answered)"));
        unknown.Sort(StringComparer.Ordinal); // the log recognizes a repeated warning by its text
        return ([.. seeds.SelectMany(seed => _last.GetValueOrDefault(seed, [])).Distinct()], unknown.Count == 0 ? null : $"No address is known for {string.Join(", ", unknown)}");
    }

    private async Task<MemberAddress[]> AskAsync(string host, int port, CancellationToken cancellationToken)
        => Array.ConvertAll(await resolver(host, cancellationToken).ConfigureAwait(false), address => MemberAddress.FromIPEndPoint(new IPEndPoint(address, port)));

    /// <summary>Waits for all answers, but only briefly once an address is known.</summary>
    private async Task WaitAsync(CancellationToken cancellationToken)
    {
        Task all = Task.WhenAll(_pending.Values);
        if (all.IsCompleted)
        {
            return;
        }

        await all.WaitAsync(_answerTimeout, clock, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (_last.Count == 0 && !cancellationToken.IsCancellationRequested && !_pending.Values.Any(static one => one.IsCompletedSuccessfully) && _pending.Values.Any(static one => !one.IsCompleted))
        {
            await ((Task)Task.WhenAny(_pending.Values.Where(static one => !one.IsCompleted))).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
