namespace Chirps.Postgres;

/// <summary>
/// Runs equal reads once, because each subscription of a stream reads its channel for itself. A caller shares only a run that begins after its call, so it never gets an older result than
/// it would get alone. Thread-safe.
/// </summary>
/// <param name="copy">Returns a result for a further caller.</param>
internal sealed class SharedReads<T>(Func<T, T> copy)
{
    private readonly Lock _gate = new();

    /// <summary>The running statements, each with the callers that wait for its next run.</summary>
    private readonly Dictionary<Statement, List<TaskCompletionSource<T>>> _running = new(new StatementComparer());

    /// <param name="statement">Identifies the read.</param>
    /// <param name="run">Runs it. It cannot be canceled, so it must end in time.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<T> ReadAsync(Statement statement, Func<Task<T>> run, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var caller = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isFirst;
        lock (_gate)
        {
            isFirst = _running.TryAdd(statement, []);
            _running[statement].Add(caller);
        }

        _ = isFirst ? RunAsync(statement, run) : null;
        using var canceling = cancellationToken.Register(() => caller.TrySetCanceled(cancellationToken));
        return await caller.Task.ConfigureAwait(false);
    }

    private async Task RunAsync(Statement statement, Func<Task<T>> run)
    {
        while (TakeCallers(statement) is [var first, .. var others])
        {
            try
            {
                var result = await run().ConfigureAwait(false);
                Array.ForEach(others, caller => caller.TrySetResult(copy(result)));
                first.TrySetResult(result);
            }
            catch (Exception exception)
            {
                Array.ForEach([first, .. others], caller => caller.TrySetException(exception));
            }
        }
    }

    /// <summary>Without callers, the statement no longer counts as running.</summary>
    private TaskCompletionSource<T>[] TakeCallers(Statement statement)
    {
        lock (_gate)
        {
            TaskCompletionSource<T>[] callers = [.. _running[statement].Where(static caller => !caller.Task.IsCanceled)];
            _running[statement].Clear();
            if (callers.Length == 0)
            {
                _running.Remove(statement);
            }

            return callers;
        }
    }

    private sealed class StatementComparer : IEqualityComparer<Statement>
    {
        public bool Equals(Statement? x, Statement? y) => x!.Sql == y!.Sql && x.Arguments.Zip(y.Arguments).All(static pair => AreEqual(pair.First, pair.Second));

        public int GetHashCode(Statement statement)
        {
            var hash = new HashCode();
            foreach (var argument in statement.Arguments)
            {
                if (argument is byte[] bytes)
                {
                    hash.AddBytes(bytes);
                }
                else
                {
                    hash.Add(argument);
                }
            }

            return hash.ToHashCode();
        }

        private static bool AreEqual(object one, object other) => (one, other) is (byte[] left, byte[] right) ? left.AsSpan().SequenceEqual(right) : one.Equals(other);
    }
}
