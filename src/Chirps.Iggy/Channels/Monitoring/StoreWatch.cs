using Chirps.Channels.Stores;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Monitoring;

/// <summary>Reports when a node finds another store than last time, without a move or a copy that explains it. The node keeps working with the new one. Thread-safe.</summary>
internal sealed partial class StoreWatch : IAsyncDisposable
{
    /// <summary>How long the status shows a replacement.</summary>
    private static readonly TimeSpan _shownFor = TimeSpan.FromHours(1);

    private static readonly TimeSpan _period = TimeSpan.FromMinutes(1);

    /// <summary>The period while a replacement is shown. The former host may hand over its messages at any moment.</summary>
    private static readonly TimeSpan _replacedPeriod = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly StoreLink _link;
    private readonly string _directory;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly GuardedLoop _loop;
    private volatile StoreMemory _memory;
    private string _written;

    public StoreWatch(StoreLink link, string directory, TimeProvider time, ILogger log)
    {
        (_link, _directory, _time, _log, _memory) = (link, directory, time, log, StoreMemory.Read(directory));
        _written = _memory.ToString();
        _loop = new GuardedLoop("Watching the identity of the store", WatchAsync, log, time);
    }

    /// <summary>The replacement, as text for operators; <see langword="null"/> if there was none in the last hour.</summary>
    public string? Problem => _memory.Replacement is { } replaced && (_time.GetUtcNow() - replaced.At).Duration() < _shownFor ? replaced.Text : null;

    /// <summary>The name of the store that this node has used last.</summary>
    public string? Name => _memory.Store?.Name;

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    /// <summary>Returns whether a store has lately replaced the one that this node knew.</summary>
    /// <exception cref="StoreException">It did not answer.</exception>
    public async Task<bool> IsReplacedAsync(IChannelStore store)
    {
        Compare(await _link.IdentifyAsync(store, isFresh: false, CancellationToken.None).ConfigureAwait(false));
        return Problem is not null;
    }

    /// <summary>Reports that the store on this node has only the channels of other clusters. This works even if no node remembers an earlier store.</summary>
    public void ReportOtherClusters(IEnumerable<string> streams)
    {
        lock (_gate)
        {
            var former = $"the channels of cluster {string.Join(", ", streams)} in its store".ReplaceLineEndings(" ");
            Remember(_memory with { Replacement = Report("-", former, $"new channels for cluster {_link.Stream}") });
        }
    }

    private static string Describe(StoreIdentity store) => store.Host.IsDefault ? $"store {store.Name}" : $"store {store.Name} on {store.Host}";

    private async Task WatchAsync(CancellationToken stopping)
    {
        for (var isFresh = false; ;)
        {
            var (changed, pause) = (_link.Changed.Next, _period);
            try
            {
                if (_link.IsConnected && _link.Store is { } store)
                {
                    Compare(await _link.IdentifyAsync(store, isFresh, stopping).ConfigureAwait(false));
                    pause = Problem is null ? _period : _replacedPeriod;
                }
            }
            catch (StoreException)
            {
                pause = _retryPause;
            }

            await Waits.ForAnyAsync([changed], pause, _time, stopping).ConfigureAwait(false);
            stopping.ThrowIfCancellationRequested();
            isFresh = !changed.IsCompleted;
        }
    }

    private void Compare(StoreIdentity current)
    {
        if (current.Name is null)
        {
            return;
        }

        lock (_gate)
        {
            var (former, replacement) = _memory;
            if (replacement is not null && current.Includes(new StoreIdentity([replacement.Former], [], default)))
            {
                // The former store is back, or has handed over its messages.
                replacement = null;
            }
            else if (former is not null && !_link.Continues(former, current))
            {
                replacement = Report(former.Name!, Describe(former), Describe(current));
            }

            Remember(new StoreMemory(current, replacement));
        }
    }

    private StoreReplacement Report(string name, string former, string current)
    {
        LogStoreReplaced(_log, current, former);
        return new StoreReplacement(name, _time.GetUtcNow(), $"this node uses {current} instead of {former}, whose messages are missing");
    }

    private void Remember(StoreMemory memory)
    {
        _memory = memory;
        try
        {
            if (memory.ToString() != _written)
            {
                memory.Write(_directory);
                _written = memory.ToString();
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The next comparison writes it.
        }
    }

    [LoggerMessage(3207, LogLevel.Error, "This node uses {Current} instead of {Former}. No move or copy explains that, so earlier durable messages and the progress of their readers are missing")]
    private static partial void LogStoreReplaced(ILogger logger, string current, string former);
}
