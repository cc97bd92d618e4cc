using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <summary>Empties a channel. Iggy 0.9 answers and resets its counts before the partitions have applied that, so only polls show when they have.</summary>
/// <remarks>A failed read looks like an empty partition, so a poll without a message is made twice.</remarks>
internal sealed class ChannelPurge(IggyClient client, string stream, string channel)
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    /// <exception cref="IggyException">The server failed, or has not applied the purge in time.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await client.ConnectAsync(cancellationToken).ConfigureAwait(false);
        var former = client is { IsEmbedded: false, Dialect: IggyDialect.Vsr } ? await FindNewestAsync(cancellationToken).ConfigureAwait(false) : [];
        try
        {
            await client.PurgeTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.FeatureUnavailable)
        {
            // Servers of version 0.10 cannot purge a topic.
            await RecreateAsync(cancellationToken).ConfigureAwait(false);
            return;
        }

        var deadline = TimeProvider.System.DeadlineIn(_timeout);
        foreach (var newest in former)
        {
            while (await ExistsAsync(newest, cancellationToken).ConfigureAwait(false) || await ExistsAsync(newest, cancellationToken).ConfigureAwait(false))
            {
                if (TimeProvider.System.GetTimestamp() > deadline)
                {
                    throw IggyException.Late(IggyCommand.PurgeTopic, written: true);
                }

                await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task<Newest[]> FindNewestAsync(CancellationToken cancellationToken)
    {
        var topic = await client.GetTopicFromPrimariesAsync(stream, channel, only: null, cancellationToken).ConfigureAwait(false);
        var found = new List<Newest>();
        foreach (var partition in topic?.Partitions.Where(static partition => partition.Messages > 0) ?? [])
        {
            var newest = new Newest(partition.Id, partition.CurrentOffset, StoredAt: null);
            var storedAt = await TimeOfAsync(newest, cancellationToken).ConfigureAwait(false) ?? await TimeOfAsync(newest, cancellationToken).ConfigureAwait(false);
            found.Add(newest with { StoredAt = storedAt });
        }

        return [.. found];
    }

    private async Task<ulong?> TimeOfAsync(Newest newest, CancellationToken cancellationToken)
    {
        using var polled = await PollAsync(newest, cancellationToken).ConfigureAwait(false);
        return polled.TryGetFirst(out var message) ? message.BrokerMicroseconds : null;
    }

    private async Task<bool> ExistsAsync(Newest newest, CancellationToken cancellationToken)
    {
        using var polled = await PollAsync(newest, cancellationToken).ConfigureAwait(false);
        return polled.TryGetFirst(out var message)
            ? message.BrokerMicroseconds == newest.StoredAt
            : polled.CurrentOffset > 0 && polled.CurrentOffset >= newest.Offset;
    }

    private async Task<PolledMessages> PollAsync(Newest newest, CancellationToken cancellationToken)
    {
        try
        {
            return await client.PollAscendingAsync(stream, channel, newest.Partition, PollingStrategy.FromOffset(newest.Offset), 1, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Failure is IggyFailure.Refused or IggyFailure.Malformed)
        {
            // A channel that cannot be read can still be emptied.
            return PolledMessages.None(newest.Partition);
        }
    }

    private async Task RecreateAsync(CancellationToken cancellationToken)
    {
        var topic = await client.GetTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false)
            ?? throw IggyException.Refused(IggyCommand.PurgeTopic, IggyStatus.TopicNotFound);
        await client.DeleteTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false);
        await client.CreateTopicAsync(stream, channel, topic.Partitions.Count, topic.Topic.Settings, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The newest message of a partition before the purge. It has no time if the server has not returned it.</summary>
    private readonly record struct Newest(uint Partition, ulong Offset, ulong? StoredAt);
}
