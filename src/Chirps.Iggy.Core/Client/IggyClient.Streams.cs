using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

public sealed partial class IggyClient
{
    private static readonly IggyConsumer _endFinder = IggyConsumer.Of("chirps.finder");

    /// <summary>Creates a stream.</summary>
    /// <param name="name">1 to 255 bytes of UTF-8.</param>
    /// <param name="cancellationToken">Stops waiting for the response; the request may still take effect.</param>
    /// <returns>The stream.</returns>
    /// <exception cref="IggyException"><see cref="IggyStatus.StreamNameExists"/> if the name is taken.</exception>
    public ValueTask<StreamInfo> CreateStreamAsync(string name, CancellationToken cancellationToken = default)
        => CallAsync<CreateStreamRequest, StreamInfo>(IggyCommand.CreateStream, new CreateStreamRequest(name), Answers.Stream, cancellationToken);

    /// <summary>Returns a stream.</summary>
    /// <returns>The stream and its topics, or <see langword="null"/> if it does not exist.</returns>
    public ValueTask<StreamDetails?> GetStreamAsync(IggyIdentifier stream, CancellationToken cancellationToken = default)
        => CallAsync<StreamTarget, StreamDetails?>(IggyCommand.GetStream, new StreamTarget(stream), Answers.StreamOrNone, cancellationToken);

    /// <summary>Lists the streams.</summary>
    public ValueTask<IReadOnlyList<StreamInfo>> GetStreamsAsync(CancellationToken cancellationToken = default)
        => CallAsync<EmptyRequest, IReadOnlyList<StreamInfo>>(IggyCommand.GetStreams, default, Answers.Streams, cancellationToken);

    /// <summary>Renames a stream.</summary>
    public ValueTask UpdateStreamAsync(IggyIdentifier stream, string name, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.UpdateStream, new UpdateStreamRequest(stream, name), cancellationToken);

    /// <summary>Deletes a stream with all its topics.</summary>
    public ValueTask DeleteStreamAsync(IggyIdentifier stream, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.DeleteStream, new StreamTarget(stream), cancellationToken);

    /// <summary>Deletes all messages and consumer offsets of a stream.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.FeatureUnavailable"/> from servers of Iggy 0.10.</exception>
    public ValueTask PurgeStreamAsync(IggyIdentifier stream, CancellationToken cancellationToken = default)
        => CallRetiredAsync(IggyCommand.PurgeStream, new StreamTarget(stream), cancellationToken);

    /// <summary>Creates a topic.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="name">1 to 255 bytes of UTF-8.</param>
    /// <param name="partitions">The number of partitions, 0 to 1,000.</param>
    /// <param name="settings">The settings, or <see langword="null"/> for the server's defaults.</param>
    /// <param name="cancellationToken">Stops waiting for the response; the request may still take effect.</param>
    /// <returns>The topic and its partitions.</returns>
    /// <exception cref="IggyException"><see cref="IggyStatus.TopicNameExists"/> if the name is taken.</exception>
    public ValueTask<TopicDetails> CreateTopicAsync(IggyIdentifier stream, string name, int partitions, TopicSettings? settings = null, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(partitions);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(partitions, IggyLimits.PartitionsMax);
        var request = new CreateTopicRequest(stream, (uint)partitions, new TopicDefinition(name, settings ?? TopicSettings.Default));
        return CallAsync<CreateTopicRequest, TopicDetails>(IggyCommand.CreateTopic, request, Answers.Topic, cancellationToken);
    }

    /// <summary>Returns a topic.</summary>
    /// <returns>The topic and its partitions, or <see langword="null"/> if it does not exist.</returns>
    public ValueTask<TopicDetails?> GetTopicAsync(IggyIdentifier stream, IggyIdentifier topic, CancellationToken cancellationToken = default)
        => CallAsync<TopicTarget, TopicDetails?>(IggyCommand.GetTopic, new TopicTarget(stream, topic), Answers.TopicOrNone, cancellationToken);

    /// <summary>Lists the topics of a stream. The list is empty if the stream does not exist.</summary>
    public ValueTask<IReadOnlyList<TopicInfo>> GetTopicsAsync(IggyIdentifier stream, CancellationToken cancellationToken = default)
        => CallAsync<StreamTarget, IReadOnlyList<TopicInfo>>(IggyCommand.GetTopics, new StreamTarget(stream), Answers.Topics, cancellationToken);

    /// <summary>Changes the name and settings of a topic.</summary>
    public ValueTask UpdateTopicAsync(IggyIdentifier stream, IggyIdentifier topic, string name, TopicSettings settings, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.UpdateTopic, new UpdateTopicRequest(stream, topic, new TopicDefinition(name, settings)), cancellationToken);

    /// <summary>Deletes a topic with all its messages.</summary>
    public ValueTask DeleteTopicAsync(IggyIdentifier stream, IggyIdentifier topic, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.DeleteTopic, new TopicTarget(stream, topic), cancellationToken);

    /// <summary>Deletes all messages and consumer offsets of a topic. Offsets restart at 0.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.FeatureUnavailable"/> from servers of Iggy 0.10.</exception>
    public ValueTask PurgeTopicAsync(IggyIdentifier stream, IggyIdentifier topic, CancellationToken cancellationToken = default)
        => CallRetiredAsync(IggyCommand.PurgeTopic, new TopicTarget(stream, topic), cancellationToken);

    /// <summary>Adds 1 to 1,000 partitions to a topic.</summary>
    public ValueTask CreatePartitionsAsync(IggyIdentifier stream, IggyIdentifier topic, int count, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.CreatePartitions, Partitions(stream, topic, count), cancellationToken);

    /// <summary>Deletes the last 1 to 1,000 partitions of a topic with all their messages.</summary>
    public ValueTask DeletePartitionsAsync(IggyIdentifier stream, IggyIdentifier topic, int count, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.DeletePartitions, Partitions(stream, topic, count), cancellationToken);

    /// <summary>Deletes the oldest closed segments of a partition.</summary>
    public ValueTask DeleteSegmentsAsync(IggyIdentifier stream, IggyIdentifier topic, uint partition, uint count, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.DeleteSegments, new SegmentsRequest(stream, topic, partition, count), cancellationToken);

    /// <summary>
    /// Returns a topic with the ends of its partitions as their primaries report them. In a cluster, the counts of
    /// <see cref="GetTopicAsync"/> come from one server, which may be behind.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="only">The only partition whose end is needed; <see langword="null"/> for all.</param>
    /// <param name="cancellationToken">Stops waiting for the responses.</param>
    internal async ValueTask<TopicDetails?> GetTopicFromPrimariesAsync(IggyIdentifier stream, IggyIdentifier topic, uint? only, CancellationToken cancellationToken)
    {
        var listed = await GetTopicAsync(stream, topic, cancellationToken).ConfigureAwait(false);
        if (listed is null || !IsCluster)
        {
            return listed;
        }

        var partitions = await Task.WhenAll(listed.Partitions.Select(partition => partition.Id == (only ?? partition.Id) ? WithEndAsync(partition) : Task.FromResult(partition))).ConfigureAwait(false);
        var messages = partitions.Aggregate(0ul, static (sum, partition) => sum + partition.Messages);
        return new TopicDetails(listed.Topic with { Messages = messages }, partitions);

        async Task<PartitionInfo> WithEndAsync(PartitionInfo partition)
        {
            // A poll after the end reports it without a message, and finds the primary.
            _core.DoubtPrimaryOf(new RouteRequest(stream, topic, partition.Id));
            using var after = await PollAsync(_endFinder, stream, topic, partition.Id, PollingStrategy.FromOffset(long.MaxValue), 1, false, cancellationToken).ConfigureAwait(false);
            if (after.CurrentOffset > 0 && after.CurrentOffset >= partition.CurrentOffset)
            {
                return partition.WithNewest(after.CurrentOffset);
            }

            // The partition has at most one message, or has lost some, or the read has failed. Only the primary's own record tells which.
            var call = ConsumerCall(IggyCommand.GetTopic, stream, topic, partition.Id);
            var response = await _core.CallAsync(call, new RequestBody<TopicTarget>(new TopicTarget(stream, topic)), cancellationToken).ConfigureAwait(false);
            return response.Read<TopicDetails?>(call.Command, Answers.TopicOrNone)?.Partitions.ElementAtOrDefault((int)partition.Id)
                ?? throw IggyException.Refused(call.Command, IggyStatus.PartitionNotFound);
        }
    }

    private static PartitionsRequest Partitions(IggyIdentifier stream, IggyIdentifier topic, int count)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, IggyLimits.PartitionsMax);
        return new PartitionsRequest(stream, topic, (uint)count);
    }
}
