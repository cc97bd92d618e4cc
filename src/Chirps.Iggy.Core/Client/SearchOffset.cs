using System.Collections.Concurrent;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>The offset that one client stores and deletes to find a primary; see <see cref="PrimarySearch"/>. Thread-safe.</summary>
/// <remarks>
/// Each client has its own, because two deletions of one offset at the same time crash servers. Its name is recorded as a consumer group without members before it is used: servers do not list
/// offsets, and one that a crash leaves behind would hold up retention for ever.
/// </remarks>
internal sealed class SearchOffset(ClientCore client)
{
    /// <summary>The prefix of the groups that record an offset of Chirps.</summary>
    public const string RecordPrefix = "chirps.offset/";

    private static readonly TimeSpan _removalTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The topics with a record, and whether an offset may remain there.</summary>
    private readonly ConcurrentDictionary<TopicTarget, bool> _recorded = new();

    public IggyConsumer Consumer { get; } = IggyConsumer.Of($"chirps.route/{client.Options.SearchName ?? Guid.NewGuid().ToString("N")}");

    private string Record => RecordPrefix + Consumer.Id.Name;

    /// <exception cref="IggyException">The leader did not answer.</exception>
    public async Task RecordAsync(RouteRequest partition, long deadline, CancellationToken cancellationToken)
    {
        var topic = new TopicTarget(partition.Stream, partition.Topic);
        try
        {
            if (!_recorded.ContainsKey(topic))
            {
                await CallAsync(IggyCommand.CreateGroup, new CreateGroupRequest(topic.Stream, topic.Topic, Record), deadline, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (IggyException failure) when (failure.Status is IggyStatus.GroupNameExists or IggyStatus.Unauthorized)
        {
            // It is recorded, or never can be.
        }

        _recorded.TryAdd(topic, false);
    }

    /// <summary>Notes that the offset may still be stored.</summary>
    public void MayRemain(RouteRequest partition) => _recorded[new TopicTarget(partition.Stream, partition.Topic)] = true;

    /// <summary>Notes that a topic does not exist, and with it no record.</summary>
    public void Forget(RouteRequest partition) => _recorded.TryRemove(new TopicTarget(partition.Stream, partition.Topic), out _);

    /// <summary>Removes the records that are no longer needed, as far as that is quick. Does not throw.</summary>
    public async Task RemoveRecordsAsync()
    {
        var deadline = client.Options.Time.DeadlineIn(_removalTimeout);
        foreach (var (topic, _) in _recorded.Where(static one => !one.Value))
        {
            try
            {
                _recorded.TryRemove(topic, out _);
                await CallAsync(IggyCommand.DeleteGroup, new GroupTarget(topic.Stream, topic.Topic, Record), deadline, CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is IggyException or ObjectDisposedException)
            {
                // A record without an offset does no harm.
            }
        }
    }

    private async Task CallAsync<T>(IggyCommand command, T request, long deadline, CancellationToken cancellationToken)
        where T : IRequest<T>
        => (await client.CallAsync(new IggyCall(command, deadline), new RequestBody<T>(request), cancellationToken).ConfigureAwait(false)).Return();
}
