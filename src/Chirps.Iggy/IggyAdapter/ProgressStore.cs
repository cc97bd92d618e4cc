using System.Text;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Channels;

/// <summary>
/// The progress of the readers and groups of a channel at a server, as the offset before which everything is processed. A group has the name <see cref="DurableChannels.GroupPrefix"/> and its own. The
/// group log may know of more processed messages, so these offsets alone lose nothing. All methods throw <see cref="IggyException"/> if the server fails.
/// </summary>
internal readonly struct ProgressStore(IggyClient client, string stream, string channel)
{
    /// <returns><see langword="null"/> if the reader has stored nothing.</returns>
    public ValueTask<ulong?> LoadAsync(string reader, uint partition, CancellationToken cancellationToken) => LoadAsync(IggyConsumer.Of(reader), partition, cancellationToken);

    /// <inheritdoc cref="LoadAsync(string, uint, CancellationToken)"/>
    public async ValueTask<ulong?> LoadAsync(IggyConsumer reader, uint partition, CancellationToken cancellationToken)
    {
        var done = await LoadOffsetAsync(reader, partition, cancellationToken).ConfigureAwait(false);
        if (done is not null || client.IsEmbedded)
        {
            return done;
        }

        // Iggy 0.9 answers a failed read as if no offset were stored, and has no record to compare with. So the request is repeated once the partition can be read.
        if (client.ProtocolVersion == VsrDialect.ProtocolVersion)
        {
            await CheckReadableAsync(reader, partition, cancellationToken).ConfigureAwait(false);
            done = await LoadOffsetAsync(reader, partition, cancellationToken).ConfigureAwait(false);
        }

        if (done is not null)
        {
            return done;
        }

        var records = await ReaderRecords.LoadAsync(client, stream, channel, cancellationToken).ConfigureAwait(false);
        return await records.FindReleasedAsync(reader, partition, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Whether a consumer has a stored offset in any partition.</summary>
    public async Task<bool> HasOffsetAsync(IggyConsumer reader, int partitions, CancellationToken cancellationToken)
    {
        for (var partition = 0u; partition < partitions; partition++)
        {
            if (await LoadOffsetAsync(reader, partition, cancellationToken).ConfigureAwait(false) is not null)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the progress according to one request for the stored offset.</summary>
    public async ValueTask<ulong?> LoadOffsetAsync(IggyConsumer reader, uint partition, CancellationToken cancellationToken)
        => (await client.GetOffsetAsync(reader, stream, channel, partition, cancellationToken).ConfigureAwait(false))?.StoredOffset + 1;

    /// <summary>Returns the progress of a group. If it has none, returns that of the reader with the same name.</summary>
    public async ValueTask<ulong?> LoadGroupAsync(string group, uint partition, CancellationToken cancellationToken)
        => await LoadAsync(DurableChannels.GroupPrefix + group, partition, cancellationToken).ConfigureAwait(false) ?? await LoadAsync(group, partition, cancellationToken).ConfigureAwait(false);

    /// <summary>Stores progress. With 0, deletes it.</summary>
    public Task StoreAsync(string reader, uint partition, ulong done, CancellationToken cancellationToken) => StoreAsync(IggyConsumer.Of(reader), partition, done, cancellationToken);

    /// <inheritdoc cref="StoreAsync(string, uint, ulong, CancellationToken)"/>
    public async Task StoreAsync(IggyConsumer reader, uint partition, ulong done, CancellationToken cancellationToken)
    {
        if (done > 0)
        {
            await client.StoreOffsetAsync(reader, stream, channel, partition, done - 1, cancellationToken).ConfigureAwait(false);
            return;
        }

        try
        {
            await client.DeleteOffsetAsync(reader, stream, channel, partition, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.ConsumerOffsetNotFound)
        {
            // There was none.
        }
    }

    /// <summary>
    /// Records a name as a consumer group without members, because servers list groups but not offsets.
    /// Pass the name of a group, or that of a reader after <see cref="DurableChannels.ReaderRecordPrefix"/>.
    /// </summary>
    public async Task RegisterAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            if (Encoding.UTF8.GetByteCount(name) <= IggyLimits.NameBytesMax)
            {
                await client.CreateGroupAsync(stream, channel, name, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (IggyException exception) when (exception.Failure == IggyFailure.Refused)
        {
            // The record already exists, or this user may not create groups. The reader can then be found only by its name.
        }
    }

    /// <summary>Records the name of an offset for the <see cref="OffsetReleaser"/>. On the embedded server, offsets do not hold up retention.</summary>
    public Task RecordOffsetAsync(IggyConsumer consumer, CancellationToken cancellationToken)
        => client.IsEmbedded ? Task.CompletedTask : RegisterAsync(DurableChannels.OffsetRecordPrefix + consumer.Id.Name, cancellationToken);

    private async Task CheckReadableAsync(IggyConsumer reader, uint partition, CancellationToken cancellationToken)
    {
        try
        {
            var afterEnd = PollingStrategy.FromOffset(long.MaxValue);
            (await client.PollConfirmedAsync(IggyConsumer.Of(reader.Id), stream, channel, partition, afterEnd, 1, cancellationToken).ConfigureAwait(false)).Dispose();
        }
        catch (IggyException exception) when (PartitionCursor.IsMissing(exception))
        {
            // A missing partition has no offsets.
        }
    }
}
