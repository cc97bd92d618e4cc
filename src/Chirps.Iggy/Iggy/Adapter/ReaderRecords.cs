using System.Text;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// What the consumer groups of a channel say about Chirps' stored offsets, as of one request. Servers list groups but not offsets. All methods throw <see cref="IggyException"/> if the server fails.
/// </summary>
internal sealed class ReaderRecords(IggyClient client, string stream, string channel, IReadOnlyList<GroupInfo> groups)
{
    /// <summary>The prefix of the consumer groups without members that record a named reader. A group of Chirps has no prefix.</summary>
    private const string NamedPrefix = "chirps.reader/";

    /// <summary>The same for <see cref="ReaderKind.Unlisted"/>.</summary>
    private const string UnlistedPrefix = SearchOffset.RecordPrefix;

    private readonly StoredOffsets _store = new(client, stream, channel);
    private readonly ILookup<ulong, ReleasedOffset> _released = groups.Select(static group => ReleasedOffset.Parse(group.Name)).OfType<ReleasedOffset>().ToLookup(static one => one.Reader);

    /// <summary>All groups except released offsets.</summary>
    public IEnumerable<ReaderRecord> All => groups.Where(static group => ReleasedOffset.Parse(group.Name) is null)
        .Select(static group => RecordOf(group.Name) with { HasMembers = group.Members > 0 });

    /// <summary>The recorded names under which Chirps may have stored an offset. No name of another program is among them.</summary>
    public IEnumerable<string> Consumers => All.Select(static record => record.ProgressName).Where(static name => Encoding.UTF8.GetByteCount(name) is > 0 and <= IggyLimits.NameBytesMax);

    public static async Task<ReaderRecords> LoadAsync(IggyClient client, string stream, string channel, CancellationToken cancellationToken)
    {
        try
        {
            return new ReaderRecords(client, stream, channel, await client.GetGroupsAsync(stream, channel, cancellationToken).ConfigureAwait(false));
        }
        catch (IggyException exception) when (IggyErrors.IsNoChannel(exception) || exception.Status == IggyStatus.Unauthorized)
        {
            // A user who may not list groups has not created any.
            return new ReaderRecords(client, stream, channel, []);
        }
    }

    /// <summary>Creates the group for a record, unless it exists or its name would be too long.</summary>
    public static async Task AddAsync(IggyClient client, string stream, string channel, ReaderRecord record, CancellationToken cancellationToken)
    {
        var name = NameOf(record);
        try
        {
            if (Encoding.UTF8.GetByteCount(name) <= IggyLimits.NameBytesMax)
            {
                await client.CreateGroupAsync(stream, channel, name, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.GroupNameExists)
        {
            // It is already recorded.
        }
    }

    /// <summary>Returns the record for the name of a group.</summary>
    public static ReaderRecord RecordOf(string group) => group switch
    {
        _ when group.StartsWith(NamedPrefix, StringComparison.Ordinal) => new(ReaderKind.Named, group[NamedPrefix.Length..]),
        _ when group.StartsWith(UnlistedPrefix, StringComparison.Ordinal) => new(ReaderKind.Unlisted, group[UnlistedPrefix.Length..]),
        _ => new(ReaderKind.Group, group),
    };

    /// <summary>Returns the name of the group for a record.</summary>
    public static string NameOf(ReaderRecord record) => record.Kind switch
    {
        ReaderKind.Named => NamedPrefix + record.Name,
        ReaderKind.Unlisted => UnlistedPrefix + record.Name,
        _ => record.Name,
    };

    /// <summary>Returns the progress of a reader without a stored offset; <see langword="null"/> if none was released, or the channel was emptied since.</summary>
    public async Task<ulong?> FindReleasedAsync(IggyConsumer reader, uint partition, CancellationToken cancellationToken)
    {
        if (reader is not { IsGroup: false, Id.Name: { } name } || ReleasedOf(name, partition).MaxBy(static one => (one.StoredAt, one.Done)) is not { } released)
        {
            return null;
        }

        try
        {
            using var polled = await client.PollConfirmedAsync(stream, channel, partition, PollingStrategy.FromOffset(released.Done), 1, cancellationToken).ConfigureAwait(false);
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
        var released = new ReleasedOffset(DurableChannels.HashOf(reader), partition, done, storedAt);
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

        await _store.StoreAsync(IggyConsumer.Of(reader), partition, done: 0, cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>Deletes the progress and the records of a group, a named reader, or a consumer with a reserved name. For that of a node, its recorded topics are included.</summary>
    /// <returns>Whether there were any.</returns>
    public async Task<bool> RemoveAsync(string reader, int partitions, CancellationToken cancellationToken)
    {
        var consumers = Consumers.Where(name => DurableChannels.BelongsTo(name, reader)).ToHashSet();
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
                await _store.StoreAsync(IggyConsumer.Of(consumer), partition, done: 0, cancellationToken).ConfigureAwait(false);
            }

            records.AddRange(_released[DurableChannels.HashOf(consumer)].Select(static one => one.Name));
        }

        // A group that has members or offsets itself belongs to another program.
        foreach (var group in groups.Where(group => group.Members == 0 && consumers.Contains(RecordOf(group.Name).ProgressName)))
        {
            if (!await _store.HasOffsetAsync(IggyConsumer.Group(group.Name), partitions, cancellationToken).ConfigureAwait(false))
            {
                records.Add(group.Name);
            }
        }

        await DeleteGroupsAsync(records, cancellationToken).ConfigureAwait(false);
        return hadOffset || records.Count > 0;
    }

    private IEnumerable<ReleasedOffset> ReleasedOf(string reader, uint partition) => _released[DurableChannels.HashOf(reader)].Where(one => one.Partition == partition);

    private async Task DeleteGroupsAsync(IEnumerable<string> names, CancellationToken cancellationToken)
    {
        foreach (var name in names)
        {
            await client.DeleteGroupAsync(stream, channel, name, cancellationToken).ConfigureAwait(false);
        }
    }
}
