using System.Text;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Channels;

/// <summary>
/// What the consumer groups of a channel say about Chirps' stored offsets, as of one request. Servers list groups but not offsets. All methods throw <see cref="IggyException"/> if the server fails.
/// </summary>
internal sealed class ReaderRecords(IggyClient client, string stream, string channel, IReadOnlyList<GroupInfo> groups)
{
    private static readonly string[] _recordPrefixes = [DurableChannels.ReaderRecordPrefix, DurableChannels.OffsetRecordPrefix];

    private readonly ProgressStore _store = new(client, stream, channel);
    private readonly ILookup<ulong, ReleasedOffset> _released = groups.Select(static group => ReleasedOffset.Parse(group.Name)).OfType<ReleasedOffset>().ToLookup(static one => one.Reader);

    /// <summary>The groups that stand for a named reader, a group of Chirps, or a group of another program.</summary>
    public IEnumerable<string> Readers => Records.Where(static name => !name.StartsWith(DurableChannels.OffsetRecordPrefix, StringComparison.Ordinal));

    /// <summary>All groups except released offsets.</summary>
    public IEnumerable<string> Records => groups.Select(static group => group.Name).Where(static name => ReleasedOffset.Parse(name) is null);

    /// <summary>The recorded names under which Chirps may have stored an offset. No name of another program is among them.</summary>
    public IEnumerable<string> Consumers => Records.Select(ConsumerOf).Where(static name => Encoding.UTF8.GetByteCount(name) is > 0 and <= IggyLimits.NameBytesMax);

    public static async Task<ReaderRecords> LoadAsync(IggyClient client, string stream, string channel, CancellationToken cancellationToken)
    {
        try
        {
            return new ReaderRecords(client, stream, channel, await client.GetGroupsAsync(stream, channel, cancellationToken).ConfigureAwait(false));
        }
        catch (IggyException exception) when (ChannelWriter.IsMissing(exception) || exception.Status == IggyStatus.Unauthorized)
        {
            // A user who may not list groups has not created any.
            return new ReaderRecords(client, stream, channel, []);
        }
    }

    /// <summary>Returns the progress of a reader without a stored offset; <see langword="null"/> if none was released, or the channel was emptied since.</summary>
    public async Task<ulong?> FindReleasedAsync(IggyConsumer reader, uint partition, CancellationToken cancellationToken)
    {
        if (reader is not { IsGroup: false, Id.Name: { } name } || ReleasedOf(name, partition).MaxBy(static one => (one.StoredAt, one.Done)) is not { } released)
        {
            return null;
        }

        try
        {
            using var polled = await client.PollConfirmedAsync(reader, stream, channel, partition, PollingStrategy.FromOffset(released.Done), 1, cancellationToken).ConfigureAwait(false);
            var applies = polled.TryGetFirst(out var next) ? next.Offset > released.Done || next.BrokerMicroseconds == released.StoredAt : polled.CurrentOffset >= released.Done;
            return applies ? released.Done : null;
        }
        catch (IggyException exception) when (DamageFinder.IsCorrupt(exception))
        {
            return released.Done;
        }
    }

    /// <summary>Replaces a stored offset by a <see cref="ReleasedOffset"/>, unless it has changed. The progress is the same after each step.</summary>
    /// <returns>Whether the offset was deleted.</returns>
    public async Task<bool> ReleaseAsync(string reader, uint partition, ulong done, ulong storedAt, CancellationToken cancellationToken)
    {
        var released = new ReleasedOffset(ReleasedOffset.HashOf(reader), partition, done, storedAt);
        if (!ReleasedOf(reader, partition).Contains(released))
        {
            await client.CreateGroupAsync(stream, channel, released.Name, cancellationToken).ConfigureAwait(false);
        }

        await DeleteGroupsAsync(ReleasedOf(reader, partition).Where(one => one != released).Select(static one => one.Name), cancellationToken).ConfigureAwait(false);

        // Iggy has no conditional delete. If the reader stores between these two requests, and then never again, its next start repeats messages.
        if (await _store.LoadOffsetAsync(IggyConsumer.Of(reader), partition, cancellationToken).ConfigureAwait(false) != done)
        {
            return false;
        }

        await _store.StoreAsync(reader, partition, done: 0, cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>Deletes the progress and the records of a group, a named reader, or a consumer with a reserved name. For that of a node, its recorded topics are included.</summary>
    /// <returns>Whether there were any.</returns>
    public async Task<bool> RemoveAsync(string reader, int partitions, CancellationToken cancellationToken)
    {
        var isNode = DurableChannels.NodeOfReader(IggyConsumer.Of(reader)) is not null;
        var consumers = Consumers.Where(name => name == reader || name == DurableChannels.GroupPrefix + reader || (isNode && name.StartsWith(reader + "/", StringComparison.Ordinal))).ToHashSet();
        if (DurableChannels.IsReserved(reader))
        {
            consumers.Add(reader);
        }

        var hadOffset = false;
        var records = new List<string>();
        foreach (var consumer in consumers)
        {
            hadOffset |= await _store.HasOffsetAsync(IggyConsumer.Of(consumer), partitions, cancellationToken).ConfigureAwait(false);
            for (var partition = 0u; partition < partitions; partition++)
            {
                await _store.StoreAsync(consumer, partition, done: 0, cancellationToken).ConfigureAwait(false);
            }

            records.AddRange(_released[ReleasedOffset.HashOf(consumer)].Select(static one => one.Name));
        }

        // A group that has members or offsets itself belongs to another program.
        foreach (var group in groups.Where(group => group.Members == 0 && consumers.Contains(ConsumerOf(group.Name))))
        {
            if (!await _store.HasOffsetAsync(IggyConsumer.Group(group.Name), partitions, cancellationToken).ConfigureAwait(false))
            {
                records.Add(group.Name);
            }
        }

        await DeleteGroupsAsync(records, cancellationToken).ConfigureAwait(false);
        return hadOffset || records.Count > 0;
    }

    private static string ConsumerOf(string group)
        => Array.Find(_recordPrefixes, one => group.StartsWith(one, StringComparison.Ordinal)) is { } prefix ? group[prefix.Length..] : DurableChannels.GroupPrefix + group;

    private IEnumerable<ReleasedOffset> ReleasedOf(string reader, uint partition) => _released[ReleasedOffset.HashOf(reader)].Where(one => one.Partition == partition);

    private async Task DeleteGroupsAsync(IEnumerable<string> names, CancellationToken cancellationToken)
    {
        foreach (var name in names)
        {
            await client.DeleteGroupAsync(stream, channel, name, cancellationToken).ConfigureAwait(false);
        }
    }
}
