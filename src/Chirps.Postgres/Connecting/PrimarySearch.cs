using Chirps.Channels.Stores;

namespace Chirps.Postgres;

/// <summary>Asks all hosts at once, and chooses the primary with the newest timeline. A former primary that was frozen or cut off still calls itself primary.</summary>
internal static class PrimarySearch
{
    /// <summary>How long other hosts may take after a primary has answered.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    /// <param name="hosts">The hosts.</param>
    /// <param name="former">The last server that was used. Its successor is chosen at once.</param>
    /// <param name="timeout">How long each host may take.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException">No primary has answered. The message has the reason for each host.</exception>
    public static async Task<ServerConnection> RunAsync(IReadOnlyList<PostgresHost> hosts, ServerFacts? former, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var attempts = hosts.Select(host => host.OpenAsync(timeout, cancellationToken)).ToArray();
        Task? patienceEnded = null;
        ServerConnection? best;
        while (true)
        {
            Task[] running = [.. attempts.Where(static attempt => !attempt.IsCompleted)];
            best = attempts.Where(static attempt => attempt is { IsCompletedSuccessfully: true, Result.Facts.Problem: null }).Select(static attempt => attempt.Result)
                .MaxBy(static server => server.Facts.Timeline);
            var isSuccessor = former is not null && best?.Facts.Succeeds(former) == true;
            if (running.Length == 0 || isSuccessor || patienceEnded?.IsCompleted == true)
            {
                break;
            }

            patienceEnded ??= best is null ? null : Task.Delay(_patience, CancellationToken.None);
            await Task.WhenAny(patienceEnded is null ? running : [.. running, patienceEnded]).ConfigureAwait(false);
        }

        Array.ForEach(attempts, attempt => CloseUnlessChosenAsync(attempt, best).Ignore());
        return best ?? throw new StoreException(StoreFault.NotConnected, string.Join("; ", hosts.Zip(attempts, (host, attempt) => Explain(hosts.Count > 1 ? $"{host.Address}: " : "", attempt))));
    }

    private static string Explain(string prefix, Task<ServerConnection> attempt)
        => prefix + (attempt.IsCompletedSuccessfully ? attempt.Result.Facts.Problem : PostgresErrors.Describe(attempt.Exception?.InnerException ?? new OperationCanceledException()));

    private static async Task CloseUnlessChosenAsync(Task<ServerConnection> attempt, ServerConnection? chosen)
    {
        var server = await attempt.ConfigureAwait(false);
        if (!server.Facts.IsWritable)
        {
            server.Host.ClearPool();
        }

        if (!ReferenceEquals(server, chosen))
        {
            server.Connection.CloseSoon();
        }
    }
}
