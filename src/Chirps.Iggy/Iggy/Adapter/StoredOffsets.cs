using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Adapter;

/// <summary>The offsets that a server stores in a channel, as progress: the offset before which everything is processed. All methods throw <see cref="IggyException"/> if the server fails.</summary>
internal readonly struct StoredOffsets(IggyClient client, string stream, string channel)
{
    /// <returns><see langword="null"/> if the reader has stored nothing.</returns>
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
            await CheckReadableAsync(partition, cancellationToken).ConfigureAwait(false);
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

    /// <summary>Stores progress. With 0, deletes it.</summary>
    public Task StoreAsync(IggyConsumer reader, uint partition, ulong done, CancellationToken cancellationToken) => done > 0
        ? client.StoreOffsetAsync(reader, stream, channel, partition, done - 1, cancellationToken).AsTask()
        : new OffsetDeletion(client, stream, channel, partition, reader).RunAsync(cancellationToken);

    /// <summary>Stores progress at the embedded server, which refuses it if the partition is not the one that a message was read from.</summary>
    public async Task StoreCheckedAsync(IggyConsumer reader, uint partition, ulong done, ReadMark read, CancellationToken cancellationToken)
    {
        var store = new StoreOffsetRequest(reader, stream, channel, partition, done - 1);
        try
        {
            await client.StoreOffsetAsync(store with { Read = (read.Offset, read.StoredAt) }, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.InvalidCommand)
        {
            // Its version is below 0.3.0.
            await client.StoreOffsetAsync(store, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task CheckReadableAsync(uint partition, CancellationToken cancellationToken)
    {
        try
        {
            var afterEnd = PollingStrategy.FromOffset(long.MaxValue);
            (await client.PollConfirmedAsync(stream, channel, partition, afterEnd, 1, cancellationToken).ConfigureAwait(false)).Dispose();
        }
        catch (IggyException exception) when (IggyErrors.IsMissing(exception))
        {
            // A missing partition has no offsets.
        }
    }
}
