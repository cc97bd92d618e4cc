using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Subscribing;

/// <content>
/// Stores progress at the server, under the names of readers. The name <c>chirps.node.NODE</c> is the one that version 0.1.0 uses: everything up to its offset is processed. A topic that
/// is further has an offset under its own name until the common one has caught up. The higher of the two applies.
/// </content>
internal sealed partial class PartitionReader
{
    /// <summary>How long to collect progress before it is stored.</summary>
    private static readonly TimeSpan _storePause = TimeSpan.FromMilliseconds(20);

    /// <summary>The pause after a failure, unless the connection changes.</summary>
    private static readonly TimeSpan _failurePause = TimeSpan.FromMilliseconds(500);

    private const int StoresAtOnce = 256;
    private const int StoreRestFactor = 3; // storing takes at most a quarter of the time

    /// <summary>At this many, the recorded topics are forgotten, and recorded again when needed.</summary>
    private const int RecordedTopicsMax = 4096;

    /// <summary>Only the storing loop changes a set. The reading loop replaces it when the store may have lost the records.</summary>
    private volatile HashSet<string> _recordedTopics = [];
    private ulong? _storedMark;

    /// <summary>The number of offsets that this node has stored in the partition: the common one, and two for each topic that is ahead.</summary>
    public int StoredOffsets => 1 + (2 * _positions.StoredTopics);

    private string[] NamesOf(string topic) => DurableChannels.TopicReaders(_node.Membership.Self.Id, topic);

    /// <returns>The offset after the last processed message of a topic; 0 if none is stored.</returns>
    private async Task<ulong> LoadStoredAsync(IChannelStore store, string topic)
    {
        var lowest = ulong.MaxValue;
        foreach (var name in NamesOf(topic))
        {
            var stored = await store.LoadProgressAsync(Channel, (uint)_partition, name, _stopping.Token).ConfigureAwait(false);
            lowest = Math.Min(lowest, stored ?? 0);
        }

        return lowest;
    }

    private async Task StoreProgressAsync()
    {
        using var problem = _context.Reading.Health.Track(ProblemKind.Progress, Channel, _partition);
        await _context.Reading.GuardAsync("Storing progress", () => KeepStoringAsync(problem), _stopping.Token).ConfigureAwait(false);
        await _reading.ConfigureAwait(false);
        await StoreProgressAsync(problem, isLast: true).ConfigureAwait(false);
        var (mark, ahead) = _positions.Progress(isLast: true);
        if (mark > (_storedMark ?? 0) || ahead.Exists(static topic => topic.Done > 0))
        {
            ChannelReader.LogLastNotKept(_context.Log, _partition, Channel);
        }
    }

    private async Task KeepStoringAsync(DurableProblem problem)
    {
        while (!_stopping.IsCancellationRequested)
        {
            var (progress, much, changed) = (_progress.Next, _progress.ManyFinished, _link.Changed.Next);
            var began = _time.GetTimestamp();
            if (!await StoreProgressAsync(problem, isLast: false).ConfigureAwait(false))
            {
                // Time spent waiting for a lost server does not count as work below.
                await changed.WaitAsync(_failurePause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            // With many topics, storing takes long. Pause in proportion, so that it does not take all the time.
            await Task.Delay(_time.GetElapsedTime(began) * StoreRestFactor, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await progress.WaitAsync(_stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await much.WaitAsync(_storePause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>Whether nothing failed.</returns>
    private async Task<bool> StoreProgressAsync(DurableProblem problem, bool isLast)
    {
        // Do not wait for a lost server: messages whose progress is not stored are delivered again.
        if (_store is not { IsConnected: true } known || _link.Store != known || !_cursor.IsChecked(known))
        {
            return true;
        }

        var (mark, ahead) = _positions.Progress(isLast);
        if (_positions.FindTopicWithoutDispose() is { } topic)
        {
            _context.WarnOfMissingDispose(topic);
        }

        var store = known.WithTimeout(_node.Options.Backends.Iggy.SendTimeout);
        try
        {
            // The common offset and those of topics may be stored in any order, because the higher one applies.
            var storing = _storedMark == mark ? Task.CompletedTask : StoreProgressAsync(store, _self, mark);
            await StoreProgressAsync(store, ahead.Where(one => one.Done > 0)).ConfigureAwait(false);
            await storing.ConfigureAwait(false);
            _storedMark = mark;

            // Delete offsets of topics last, because only now the common one covers them.
            await StoreProgressAsync(store, ahead.Where(one => one.Done == 0)).ConfigureAwait(false);
            await RecordTopicsAsync(store, ahead.Where(one => one.Done > 0).Select(one => one.Topic)).ConfigureAwait(false);
            _positions.Stored(ahead);
            problem.Clear();
            return true;
        }
        catch (Exception exception)
        {
            // Catch every exception: if this loop ended, each restart would deliver all messages again.
            _storedMark = null;
            ChannelReader.LogNotKept(_context.Log, _partition, Channel, exception.Message);
            _context.Reading.Report(problem, exception);
            return false;
        }
    }

    /// <summary>Records which topics have offsets of their own, if these could hold up retention, or no message shows their names to other nodes.</summary>
    private async Task RecordTopicsAsync(IChannelStore store, IEnumerable<string> topics)
    {
        var recorded = _recordedTopics;
        if (recorded.Count >= RecordedTopicsMax)
        {
            recorded.Clear();
        }

        foreach (var topic in topics.Where(topic => !recorded.Contains(topic) && (_positions.HasRetention || _positions.IsWithoutMessages(topic))))
        {
            await Task.WhenAll(NamesOf(topic).Select(name => store.RegisterIfNeededAsync(Channel, name, CancellationToken.None))).ConfigureAwait(false);
            recorded.Add(topic);
        }
    }

    private async Task StoreProgressAsync(IChannelStore store, IEnumerable<(string Topic, ulong Done)> topics)
    {
        foreach (var some in topics.Chunk(StoresAtOnce))
        {
            await Task.WhenAll(some.SelectMany(one => NamesOf(one.Topic).Select(name => StoreProgressAsync(store, name, one.Done)))).ConfigureAwait(false);
        }
    }

    private Task StoreProgressAsync(IChannelStore store, string name, ulong done)
        => store.StoreProgressAsync(Channel, (uint)_partition, name, done, _cursor.Newest, CancellationToken.None);
}
