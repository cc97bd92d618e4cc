using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Adapter;

/// <summary>Sends messages to one server, and makes sure that those which it confirms are on its disk and can be read. Thread-safe.</summary>
/// <param name="original">The client, of which views with other timeouts are made.</param>
/// <param name="stream">The stream that contains the channels.</param>
/// <param name="onCaveat">Called with the reason if a crash of the server may lose confirmed messages.</param>
internal sealed class IggyAppender(IggyClient original, string stream, Action<string>? onCaveat)
{
    /// <summary>The maximum number of messages by other writers after ours among which a message is searched.</summary>
    private const int OthersMax = 100;

    /// <summary>At this many partitions, their logins are forgotten, and the next send to each is read back.</summary>
    private const int WrittenMax = 20_000;

    /// <summary>The shortest timeout in a cluster. It replaces a failed primary after 5 s, and only then can an unanswered send be completed there.</summary>
    private static readonly TimeSpan _failoverTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The login in which each partition was last written to.</summary>
    private readonly ConcurrentDictionary<(string Channel, uint Partition), long> _written = new();

    /// <summary>Views of the client, kept so that a send need not create one. Each kind of writer has one timeout.</summary>
    private readonly ConcurrentDictionary<(TimeSpan Timeout, bool AwaitsConnection), IggyClient> _limited = new();

    private volatile bool _cannotFlush;

    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    public async ValueTask<Appended> AppendAsync(IggyClient unlimited, string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, AppendWait wait, CancellationToken cancellationToken)
    {
        var client = wait.Timeout is { } timeout ? Limited(timeout, wait.AwaitsConnection) : unlimited;
        try
        {
            if (!client.IsConnected && (wait.Timeout is null || wait.AwaitsConnection))
            {
                await client.ConnectAsync(cancellationToken).ConfigureAwait(false);
            }

            // Read before the send, because both are unknown once the server has gone.
            var (login, isClassic) = (client.Logins, client.Dialect != IggyDialect.Vsr);
            var isFirst = isClassic && messages.Span[0].Id != 0 && _written.GetValueOrDefault((channel, partition)) != login;
            var sent = isFirst ? messages[..1] : messages;
            var place = await client.SendAsync(stream, channel, Partitioning.To(partition), sent, cancellationToken).ConfigureAwait(false);

            // A server before 0.9 now has the messages only in memory. The embedded server has stored them; its answer contains the place.
            if (place is null && isClassic)
            {
                await FlushAsync(client, channel, partition, login, cancellationToken).ConfigureAwait(false);
                await (isFirst ? ReadBackAsync(client, channel, partition, sent, login, cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
            }

            if (isFirst)
            {
                RecordWrite(channel, partition, login);
            }

            return new Appended(sent.Length, place, client.ReportsEachOffset);
        }
        catch (IggyException exception) when (exception is { Failure: IggyFailure.Refused, MayHaveTakenEffect: false, Status: IggyStatus.TooSmallMessage })
        {
            // In the answer to a poll, the same status means damage.
            throw new StoreException(StoreFault.MessageRejected, exception.Message, exception);
        }
        catch (IggyException exception) when (exception is { Status: IggyStatus.ResourceNotFound, MayHaveTakenEffect: false })
        {
            // Iggy 0.9 has one status for a missing stream, topic and partition.
            var isPartition = await LacksPartitionAsync(client, channel, partition, cancellationToken).ConfigureAwait(false);
            throw new StoreException(isPartition ? StoreFault.NoPartition : StoreFault.NoChannel, exception.Message, exception);
        }
        catch (Exception exception) when (IggyErrors.Is(exception))
        {
            throw IggyErrors.Translate(exception);
        }
    }

    private IggyClient Limited(TimeSpan timeout, bool awaitsConnection)
    {
        var wanted = original.IsCluster && timeout < _failoverTimeout ? _failoverTimeout : timeout;
        return _limited.GetOrAdd(
            (wanted, awaitsConnection), static (key, client) => key.AwaitsConnection ? client.WithTimeout(key.Timeout) : client.WithTimeout(key.Timeout).FailingAtOnce(), original);
    }

    /// <returns><see langword="false"/> also if the server fails, because that error would say that the refused send may have taken effect.</returns>
    private async Task<bool> LacksPartitionAsync(IggyClient client, string channel, uint partition, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false))?.Partitions.Count <= partition;
        }
        catch (Exception exception) when (IggyErrors.Is(exception))
        {
            return false;
        }
    }

    private void RecordWrite(string channel, uint partition, long login)
    {
        if (_written.Count >= WrittenMax)
        {
            _written.Clear();
        }

        _written[(channel, partition)] = login;
    }

    /// <summary>
    /// After it was killed, Iggy 0.8 can assign an offset twice, and the second message then cannot be read. So the first message to a partition on each connection is sent alone, read back, and
    /// sent again if it is missing.
    /// </summary>
    private async Task ReadBackAsync(IggyClient client, string channel, uint partition, ReadOnlyMemory<IggyMessage> first, long login, CancellationToken cancellationToken)
    {
        try
        {
            if (!await IsThereAsync(client, channel, partition, first.Span[0].Id, cancellationToken).ConfigureAwait(false))
            {
                await client.SendAsync(stream, channel, Partitioning.To(partition), first, cancellationToken).ConfigureAwait(false);
                await FlushAsync(client, channel, partition, login, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (IggyException exception)
        {
            throw new IggyException(exception.Failure, exception.Status, mayHaveTakenEffect: true, $"It is not known whether the messages are stored: {exception.Message}", exception);
        }
    }

    private async Task<bool> IsThereAsync(IggyClient client, string channel, uint partition, UInt128 id, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await client.PollAsync(ConfirmedPolls.Reader, stream, channel, partition, PollingStrategy.Last, 1 + OthersMax, false, cancellationToken).ConfigureAwait(false);
            foreach (var message in polled)
            {
                if (message.Id == id)
                {
                    return true;
                }
            }

            return false;
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.Unauthorized || DamageFinder.IsDamage(exception))
        {
            // Some accounts can only write. Readers report partitions that cannot be read.
            return true;
        }
    }

    private async Task FlushAsync(IggyClient client, string channel, uint partition, long login, CancellationToken cancellationToken)
    {
        if (_cannotFlush)
        {
            return;
        }

        try
        {
            await client.FlushAsync(stream, channel, partition, fsync: true, cancellationToken).ConfigureAwait(false);
            if (client.Logins != login)
            {
                // The flush has waited for a new connection. A server that was killed meanwhile confirms it without the messages.
                throw IggyException.Lost(IggyCommand.FlushUnsavedBuffer, written: true, cause: null);
            }
        }
        catch (IggyException exception) when (exception.Status is IggyStatus.FeatureUnavailable or IggyStatus.InvalidCommand or IggyStatus.Unauthorized)
        {
            _cannotFlush = true;
            onCaveat?.Invoke($"it refuses to flush messages to disk ({exception.Status}). Set system.partition.enforce_fsync = true and messages_required_to_save = 1 on it");
        }
        catch (IggyException exception)
        {
            throw new IggyException(exception.Failure, exception.Status, mayHaveTakenEffect: true, $"It is not known whether the messages are on disk: {exception.Message}", exception);
        }
    }
}
