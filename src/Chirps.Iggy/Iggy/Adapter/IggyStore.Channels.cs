using Chirps.Channels.Stores;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Adapter;

/// <content>Channels, which are topics.</content>
internal sealed partial class IggyStore
{
    /// <summary>Converts the expiry of a topic to a <see cref="ChannelSummary.Retention"/>.</summary>
    public static TimeSpan RetentionOf(ulong expiry) => expiry >= long.MaxValue / TimeSpan.TicksPerMicrosecond ? TimeSpan.MaxValue : TimeSpan.FromMicroseconds((long)expiry);

    public async Task<int> EnsureAsync(string channel, ChannelLayout layout, CancellationToken cancellationToken)
    {
        var partitions = await ChannelMaker.PartitionsAsync(Client, Stream, channel, layout.Partitions, ExpiryOf(layout.Retention), _settings, cancellationToken)
            .WithStoreErrors().ConfigureAwait(false);
        _settings.OnStreamFound?.Invoke();
        return partitions;
    }

    public async Task<ChannelState?> DescribeAsync(string channel, ExactEnds exact, CancellationToken cancellationToken)
    {
        var request = exact.IsAny ? Client.GetTopicFromPrimariesAsync(Stream, channel, exact.Only, cancellationToken) : Client.GetTopicAsync(Stream, channel, cancellationToken);
        return await request.AsTask().WithStoreErrors().ConfigureAwait(false) is { } topic
            ? new ChannelState(SummaryOf(topic.Topic), [.. topic.Partitions.Select(static one => new PartitionSummary(one.Id, ChannelStart.EndOf(one), one.Messages, one.SizeBytes))])
            : null;
    }

    public async Task<IReadOnlyList<ChannelSummary>> ListAsync(CancellationToken cancellationToken)
    {
        try
        {
            return [.. (await Client.GetTopicsAsync(Stream, cancellationToken).AsTask().WithStoreErrors().ConfigureAwait(false)).Select(SummaryOf)];
        }
        catch (StoreException exception) when (exception.Fault == StoreFault.NoChannel)
        {
            // The stream is created with the first channel.
            return [];
        }
    }

    /// <summary>Gives a channel another name, with its messages and progress. Does nothing if the channel does not exist.</summary>
    /// <exception cref="StoreException">The server failed, or the name is in use.</exception>
    public async Task RenameAsync(string channel, string name, CancellationToken cancellationToken)
    {
        if (await Client.GetTopicAsync(Stream, channel, cancellationToken).AsTask().WithStoreErrors().ConfigureAwait(false) is { Topic.Settings: var settings })
        {
            await Client.UpdateTopicAsync(Stream, channel, name, settings with { Options = default }, cancellationToken).AsTask().WithStoreErrors().ConfigureAwait(false);
        }
    }

    public Task ConfigureAsync(string channel, TimeSpan retention, CancellationToken cancellationToken)
        => ChannelMaker.RetainAsync(Client, Stream, channel, ExpiryOf(retention), cancellationToken).WithStoreErrors();

    public Task AddPartitionsAsync(string channel, int count, CancellationToken cancellationToken)
        => Client.CreatePartitionsAsync(Stream, channel, count, cancellationToken).AsTask().WithStoreErrors();

    public async Task EmptyAsync(string channel, CancellationToken cancellationToken)
    {
        // The offsets that were given up get other messages.
        await this.RemoveReadersAsync(channel, GivenUpRanges.Prefix, cancellationToken).ConfigureAwait(false);
        await new ChannelPurge(Client, Stream, channel).RunAsync(cancellationToken).WithStoreErrors().ConfigureAwait(false);
    }

    public Task DeleteAsync(string channel, CancellationToken cancellationToken) => Client.DeleteTopicAsync(Stream, channel, cancellationToken).AsTask().WithStoreErrors();

    public Task<bool> DeleteIfUnchangedAsync(string channel, ulong end, CancellationToken cancellationToken) => new ChannelRemoval(this).RunAsync(channel, end, cancellationToken);

    public async Task<bool> KeepsExpiredAsync(string channel, DateTimeOffset now, CancellationToken cancellationToken)
        => !Client.IsEmbedded
            && await Client.GetTopicAsync(Stream, channel, cancellationToken).AsTask().WithStoreErrors().ConfigureAwait(false) is { } topic
            && await new ChannelAge(this, topic, now).KeepsExpiredAsync(cancellationToken).ConfigureAwait(false);

    private static ulong ExpiryOf(TimeSpan retention) => retention == TimeSpan.MaxValue ? IggyLimits.Unlimited : (ulong)(retention.Ticks / TimeSpan.TicksPerMicrosecond);

    private ChannelSummary SummaryOf(TopicInfo topic)
        => new(topic.Name, topic.CreatedMicroseconds, (int)topic.Partitions, topic.Messages, topic.SizeBytes, RetentionOf(topic.Settings.ExpiryMicroseconds))
        {
            MayBeBehind = Client.IsCluster,
        };
}
