using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Backend;

/// <summary>
/// Sends messages to partitions of channels and reports the result of each message. Creates missing channels. A message that the server rejects does not affect
/// the others. Thread-safe; to keep an order, wait for each call before the next one.
/// </summary>
/// <param name="server">The server.</param>
/// <param name="timeout">How long to wait for an answer; <see langword="null"/> for the client's timeout.</param>
/// <param name="onCaveat">Called with the reason if a crash of the server may lose confirmed messages.</param>
/// <param name="awaitsConnection">Whether to wait for a connection within the timeout. If not, calls fail immediately while there is none.</param>
internal sealed class ChannelWriter(IChannelServer server, TimeSpan? timeout = null, Action<string>? onCaveat = null, bool awaitsConnection = false)
{
    /// <summary>The maximum number of messages by other writers after ours among which a message is searched.</summary>
    private const int OthersMax = 100;

    /// <summary>At this many partitions, their logins are forgotten, and the next send to each is read back.</summary>
    private const int WrittenMax = 20_000;

    /// <summary>The shortest timeout in a cluster. It replaces a failed primary after 5 s, and only then can an unanswered send be completed there.</summary>
    private static readonly TimeSpan _failoverTimeout = TimeSpan.FromSeconds(10);

    private static readonly IggyConsumer _checker = IggyConsumer.Of("chirps.writer");

    /// <summary>The login in which each partition was last written to.</summary>
    private readonly ConcurrentDictionary<(string Channel, uint Partition), long> _written = new();

    private volatile LimitedClient? _limited;
    private volatile bool _hasForgotten;
    private volatile IggyClient? _cannotFlush; // the server that refused to flush, so that it is not asked again after every send

    /// <summary>Whether the channel does not exist, because it was never created or was deleted.</summary>
    public static bool IsMissing(IggyException exception)
        => exception.Status is IggyStatus.StreamNotFound or IggyStatus.StreamNameNotFound or IggyStatus.TopicNotFound or IggyStatus.TopicNameNotFound or IggyStatus.ResourceNotFound;

    /// <summary>Whether the server has rejected a message because of the message itself, so that it will never store it.</summary>
    /// <remarks>A queued message leaves the outbox after such an error. So every other status, also an unknown one, makes the message wait: a primary may have moved, or a disk may be full.</remarks>
    public static bool IsFinal(IggyException exception)
        => exception is { Failure: IggyFailure.Refused, MayHaveTakenEffect: false, Status: IggyStatus.PayloadTooBig or IggyStatus.HeadersTooBig or IggyStatus.TooSmallMessage };

    /// <summary>Sends messages in order to a fixed partition. Does not throw.</summary>
    public ValueTask<WriteResult> WriteAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, CancellationToken cancellationToken = default)
        => WriteAsync(channel, partition, messages, chosenAmong: 0, cancellationToken);

    /// <summary>Sends messages in order. Does not throw.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="messages">The messages, at least one.</param>
    /// <param name="chosenAmong">The number of partitions among which the keys have selected this one; 0 if that does not matter.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    public async ValueTask<WriteResult> WriteAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, int chosenAmong, CancellationToken cancellationToken = default)
    {
        try
        {
            SendPlace? place;
            try
            {
                place = await SendAsync(channel, partition, messages, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (IsMissing(exception))
            {
                server.Forget(channel);
                var partitions = await server.PartitionsAsync(channel, cancellationToken).ConfigureAwait(false);
                if (chosenAmong != 0 && partitions != chosenAmong)
                {
                    // The keys belong to other partitions in the new channel.
                    return new WriteResult([], IggyException.Refused(IggyCommand.SendMessages, IggyStatus.PartitionNotFound));
                }

                place = await SendAsync(channel, partition, messages, cancellationToken).ConfigureAwait(false);
            }

            return new WriteResult([new WrittenPart(0, messages.Length, place, null)], null);
        }
        catch (IggyException refusal) when (IsFinal(refusal) && messages.Length == 1)
        {
            return new WriteResult([new WrittenPart(0, 1, null, refusal)], null);
        }
        catch (IggyException refusal) when (IsFinal(refusal))
        {
            return await WriteHalvesAsync(channel, partition, messages, chosenAmong, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            if (failure is IggyException { Status: IggyStatus.PartitionNotFound })
            {
                // The channel was created again with fewer partitions. After the next request for their number, the messages go to other ones.
                server.Forget(channel);
            }

            return new WriteResult([], failure);
        }
    }

    /// <summary>Splits a batch to find the message that the server rejects, so that the others are stored.</summary>
    private async Task<WriteResult> WriteHalvesAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, int chosenAmong, CancellationToken cancellationToken)
    {
        var half = messages.Length / 2;
        var first = await WriteAsync(channel, partition, messages[..half], chosenAmong, cancellationToken).ConfigureAwait(false);
        if (first.Failure is not null)
        {
            return first;
        }

        var second = await WriteAsync(channel, partition, messages[half..], chosenAmong, cancellationToken).ConfigureAwait(false);
        return new WriteResult([.. first.Parts, .. second.Parts.Select(part => part with { Start = half + part.Start })], second.Failure);
    }

    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    private async ValueTask<SendPlace?> SendAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, CancellationToken cancellationToken)
    {
        var client = Client();
        var place = await client.SendAsync(server.Stream, channel, Partitioning.To(partition), messages, cancellationToken).ConfigureAwait(false);

        // A server before 0.9 now has the messages only in memory. The embedded server has stored them; its answer contains the place.
        // Compare with server.Client, because WithTimeout returns another object.
        if (place is null && client.Dialect == IggyDialect.Classic && _cannotFlush != server.Client)
        {
            await FlushAsync(client, channel, partition, cancellationToken).ConfigureAwait(false);
        }

        if (place is null && client.Dialect == IggyDialect.Classic)
        {
            await CheckFirstAsync(client, channel, partition, messages, cancellationToken).ConfigureAwait(false);
        }

        return place;
    }

    /// <summary>
    /// After it was killed, Iggy 0.8 can assign an offset twice, and the second message then cannot be read. So the first message sent to a partition after a reconnect is read back, and the batch
    /// is sent again if it is missing.
    /// </summary>
    private async Task CheckFirstAsync(IggyClient client, string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, CancellationToken cancellationToken)
    {
        var (login, id) = (client.Logins, messages.Span[0].Id);
        if (_written.Count >= WrittenMax)
        {
            _hasForgotten = true;
            _written.Clear();
        }

        var former = _written.GetValueOrDefault((channel, partition), _hasForgotten ? 0 : login);
        if (former != login && id != 0 && !await IsThereAsync(client, channel, partition, id, messages.Length, cancellationToken).ConfigureAwait(false))
        {
            await client.SendAsync(server.Stream, channel, Partitioning.To(partition), messages, cancellationToken).ConfigureAwait(false);
            await FlushAsync(client, channel, partition, cancellationToken).ConfigureAwait(false);
        }

        _written[(channel, partition)] = login;
    }

    private async Task<bool> IsThereAsync(IggyClient client, string channel, uint partition, UInt128 id, int count, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await client.PollAsync(_checker, server.Stream, channel, partition, PollingStrategy.Last, count + OthersMax, false, cancellationToken).ConfigureAwait(false);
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
        catch (IggyException exception)
        {
            throw new IggyException(exception.Failure, exception.Status, mayHaveTakenEffect: true, $"It is not known whether the messages are stored: {exception.Message}", exception);
        }
    }

    private async Task FlushAsync(IggyClient client, string channel, uint partition, CancellationToken cancellationToken)
    {
        try
        {
            await client.FlushAsync(server.Stream, channel, partition, fsync: true, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status is IggyStatus.FeatureUnavailable or IggyStatus.InvalidCommand or IggyStatus.Unauthorized)
        {
            _cannotFlush = server.Client;
            onCaveat?.Invoke($"it refuses to flush messages to disk ({exception.Status}). Set system.partition.enforce_fsync = true and messages_required_to_save = 1 on it");
        }
        catch (IggyException exception)
        {
            throw new IggyException(exception.Failure, exception.Status, mayHaveTakenEffect: true, $"It is not known whether the messages are on disk: {exception.Message}", exception);
        }
    }

    private IggyClient Client()
    {
        var client = server.Client ?? throw IggyException.NotConnected("No durable server is known.");
        if (timeout is not { } limit)
        {
            return client;
        }

        var wanted = client.IsCluster && limit < _failoverTimeout ? _failoverTimeout : limit;
        if (_limited is { } known && known.Original == client && known.Timeout == wanted)
        {
            return known.Client;
        }

        var limited = awaitsConnection ? client.WithTimeout(wanted) : client.WithTimeout(wanted).FailingAtOnce();
        _limited = new LimitedClient(client, wanted, limited);
        return limited;
    }

    /// <summary>A client with another timeout, kept so that a send need not create it.</summary>
    private sealed record LimitedClient(IggyClient Original, TimeSpan Timeout, IggyClient Client);
}
