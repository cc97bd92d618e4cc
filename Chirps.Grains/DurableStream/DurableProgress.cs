using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.DurableStream;

/// <summary>Stores the progress of the subscriptions of one queue. One call at a time.</summary>
internal sealed partial class DurableProgress(DurableCache cache, SubscriptionReaders readers, ILogger log) : IDisposable
{
    /// <summary>The maximum number of offsets that are retried. Further ones are stored with the next progress of their reader.</summary>
    private const int UnstoredMax = 10_000;

    private readonly Dictionary<(StreamId Stream, string Name), ChannelPlace> _stored = [];

    /// <summary>Progress to be stored under the names of the other silos too.</summary>
    private readonly Dictionary<(StreamId, string, int), PartitionPlace> _toShare = [];

    /// <summary>Progress that the server has not stored, and that is retried.</summary>
    private readonly Dictionary<(string Channel, string Name, int Partition), (PartitionPlace Done, DurableProblem Problem)> _unstored = [];

    /// <summary>Readers that would begin at the end without a record: offset 0 cannot be stored, and an emptied channel has no progress.</summary>
    private readonly HashSet<(StreamId Stream, string Name)> _unrecorded = [];

    /// <summary>The progress for the next <see cref="StoreAsync(IChannelStore)"/>.</summary>
    private List<(StreamId Stream, string Name, ChannelPlace Done)> _noted = [];
    private bool _isEnding;

    /// <summary>Takes the current progress of the cache.</summary>
    public void Note() => _noted = cache.Progress();

    /// <returns>Whether there was progress, or something must be retried.</returns>
    public async Task<bool> StoreAsync(IChannelStore store)
    {
        foreach (var ((channel, name, partition), (done, _)) in _unstored.ToArray())
        {
            await StoreAsync(store, channel, name, partition, done, CancellationToken.None);
        }

        var isNew = false;
        foreach (var ended in _stored.Keys.Except(_noted.Select(static one => (one.Stream, one.Name))).ToArray())
        {
            _ = _stored.Remove(ended);
            _ = _unrecorded.Remove(ended);
            readers.RemoveEnded(ended.Stream, [ended.Name]);
        }

        foreach (var (stream, name, done) in _noted)
        {
            isNew |= await StoreChangesAsync(store, stream, name, done);
        }

        cache.MarkStored();
        await RecordAsync(store);
        return isNew || _unstored.Count > 0;
    }

    /// <summary>Stores the progress under the names of the other silos and of their service.</summary>
    public async Task ShareAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        foreach (var ((stream, name, partition), done) in _toShare)
        {
            foreach (var alias in cache.Aliases(name).Concat(ServiceOf(name)))
            {
                await StoreAsync(store, stream.GetKeyAsString()!, alias, partition, done, cancellationToken);
            }
        }

        _toShare.Clear();
    }

    /// <summary>Makes the last attempt. No message may have been read since the last check.</summary>
    public async Task EndAsync(IChannelStore store)
    {
        _isEnding = true;
        Note();
        await StoreAsync(store);
        await ShareAsync(store, CancellationToken.None);
    }

    /// <summary>Reports the readers that have progress left, instead of making the last attempt.</summary>
    public void GiveUp(string why)
    {
        foreach (var (stream, name, done) in cache.Progress())
        {
            if (_stored.GetValueOrDefault((stream, name), ChannelPlace.Start).IsBehind(done))
            {
                LogNotStored(log, name, stream.GetKeyAsString()!, why);
            }
        }
    }

    /// <summary>Forgets what was stored in a channel, because it was deleted or may be another one.</summary>
    public void Forget(StreamId stream)
    {
        ForgetUnstored(channel => channel == stream.GetKeyAsString());
        _ = _unrecorded.RemoveWhere(reader => reader.Stream == stream);
        foreach (var reader in _stored.Keys.Where(key => key.Stream == stream).ToArray())
        {
            _ = _stored.Remove(reader);
        }
    }

    public void Dispose() => ForgetUnstored(static _ => true);

    /// <summary>Not canceled when the receiver stops, because the progress of closed cursors is returned only once.</summary>
    private async Task<bool> StoreChangesAsync(IChannelStore store, StreamId stream, string name, ChannelPlace done)
    {
        var (before, isNew) = (_stored.GetValueOrDefault((stream, name)), false);
        var isOfSubscription = DurableChannels.SubscriptionOfReader(name) is not null; // another rewind may lead it back to 0
        for (var partition = 0; partition < done.Positions.Length; partition++)
        {
            if (before is null ? done[partition].Next > 0 || isOfSubscription : before[partition] != done[partition])
            {
                await StoreAsync(store, stream.GetKeyAsString()!, name, partition, done[partition], CancellationToken.None);
                _toShare[(stream, name, partition)] = done[partition];
                isNew = true;
            }
        }

        if (before is null && (DurableChannels.IsReserved(name) || name == cache.Options.Reader))
        {
            _ = _unrecorded.Add((stream, name));
        }

        if (name == cache.Options.SiloReader)
        {
            cache.Leads.SetShared(stream, done);
        }

        _stored[(stream, name)] = done;
        return isNew;
    }

    private string[] ServiceOf(string name)
        => cache.Options.ServiceReader is { } service && DurableChannels.IsReserved(name) && DurableChannels.SubscriptionOfReader(name) is null ? [service] : [];

    /// <summary>A record follows the progress, or a crash in between would lead its reader to offset 0.</summary>
    private async Task RecordAsync(IChannelStore store)
    {
        await (_unrecorded.Count > 0 ? ShareAsync(store, CancellationToken.None) : Task.CompletedTask);
        foreach (var (stream, name) in _unstored.Count == 0 ? _unrecorded.ToArray() : [])
        {
            var kind = DurableChannels.IsReserved(name) ? ReaderKind.Unlisted : ReaderKind.Named;
            try
            {
                await Task.WhenAll(ServiceOf(name).Append(name).Select(one => store.TryRegisterAsync(stream.GetKeyAsString()!, kind, one, CancellationToken.None)));
            }
            catch (StoreException exception) when (exception.IsMissing)
            {
                // It is recorded when the channel is found again.
            }
            catch (StoreException)
            {
                return;
            }

            _ = _unrecorded.Remove((stream, name));
        }
    }

    private async Task StoreAsync(IChannelStore store, string channel, string name, int partition, PartitionPlace done, CancellationToken cancellationToken)
    {
        _ = _unstored.Remove((channel, name, partition), out var earlier);
        try
        {
            await done.StoreAsync(store, channel, (uint)partition, name, cancellationToken);
            earlier.Problem?.Clear();
        }
        catch (StoreException exception) when (exception.IsMissing)
        {
            // The channel was deleted, so this progress has no meaning.
            earlier.Problem?.Dispose();
        }
        catch (Exception exception) when (exception is StoreException or ArgumentException or OperationCanceledException)
        {
            // If progress is never stored, messages are delivered again, which the guarantee allows.
            var problem = earlier.Problem ?? cache.Reading.Health.Track(ProblemKind.Progress, channel, partition);
            var isLastAttempt = exception is ArgumentException || _unstored.Count >= UnstoredMax || _isEnding;
            if (!isLastAttempt)
            {
                // Every restart of the store's host interrupts a request, so only a failure that lasts is a warning.
                _unstored[(channel, name, partition)] = (done, problem);
                cache.Reading.Report(problem, exception);
                return;
            }

            problem.Dispose();
            if (exception is not OperationCanceledException)
            {
                LogNotStored(log, name, channel, exception.Message);
            }
        }
    }

    private void ForgetUnstored(Func<string, bool> isChannel)
    {
        foreach (var (key, (_, problem)) in _unstored.Where(one => isChannel(one.Key.Channel)).ToArray())
        {
            _ = _unstored.Remove(key);
            problem.Dispose();
        }
    }

    [LoggerMessage(4111, LogLevel.Warning, "Progress of reader {Name} in channel {Channel} was not stored: {Why}")]
    private static partial void LogNotStored(ILogger logger, string name, string channel, string why);
}
