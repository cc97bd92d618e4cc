using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <content>Progress, which is the stored offset of a consumer, and the records of readers.</content>
internal sealed partial class IggyStore
{
    /// <summary>A reader stores the progress of many topics at once, with the same mark. These share one request.</summary>
    private volatile MarkCheck? _markCheck;

    public Task<ulong?> LoadProgressAsync(string channel, uint partition, string reader, CancellationToken cancellationToken)
        => OffsetsOf(channel).LoadAsync(ConsumerOf(reader), partition, cancellationToken).AsTask().WithStoreErrors();

    public async Task StoreProgressAsync(string channel, uint partition, string reader, ulong done, ReadMark? read, CancellationToken cancellationToken)
    {
        try
        {
            var consumer = ConsumerOf(reader);
            if (consumer.IsGroup)
            {
                await StoreAsMemberAsync(channel, partition, consumer, done, cancellationToken).ConfigureAwait(false);
            }
            else if (done == 0 || read is null)
            {
                await OffsetsOf(channel).StoreAsync(consumer, partition, done, cancellationToken).ConfigureAwait(false);
            }
            else if (!await TryStoreAsync(channel, partition, consumer, done, read, cancellationToken).ConfigureAwait(false))
            {
                throw new StoreException(StoreFault.NoSuchOffset, "The progress refers to messages that the partition does not have.");
            }
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.InvalidOffset)
        {
            throw new StoreException(StoreFault.NoSuchOffset, exception.Message, exception);
        }
        catch (Exception exception) when (IggyErrors.Is(exception))
        {
            throw IggyErrors.Translate(exception);
        }
    }

    public Task<ulong?[][]> ListProgressAsync(string channel, int partitions, IReadOnlyList<string> readers, CancellationToken cancellationToken)
        => ListOffsetsAsync(channel, partitions, readers, cancellationToken).WithStoreErrors();

    public Task RegisterAsync(string channel, ReaderRecord reader, CancellationToken cancellationToken)
        => ReaderRecords.AddAsync(Client, Stream, channel, reader, cancellationToken).WithStoreErrors();

    /// <remarks>Apache Iggy deletes no message that a stored offset has not passed, and does not list its consumers.</remarks>
    public Task RegisterIfNeededAsync(string channel, string reader, CancellationToken cancellationToken)
        => Client.IsEmbedded ? Task.CompletedTask : this.TryRegisterAsync(channel, ReaderKind.Unlisted, reader, cancellationToken);

    /// <summary>Calls <see cref="RegisterIfNeededAsync"/> for each channel in which a reader has progress, except for inboxes.</summary>
    public async Task RegisterInAllChannelsAsync(string reader, CancellationToken cancellationToken)
    {
        var channels = Client.IsEmbedded ? [] : await ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (var channel in channels.Where(static channel => !DurableChannels.IsInbox(channel.Name)))
        {
            var progress = await ListProgressAsync(channel.Name, channel.Partitions, [reader], cancellationToken).ConfigureAwait(false);
            if (Array.Exists(progress[0], static done => done is not null))
            {
                await RegisterIfNeededAsync(channel.Name, reader, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    public async Task<IReadOnlyList<ReaderRecord>> ListReadersAsync(string channel, CancellationToken cancellationToken)
    {
        var records = await ReaderRecords.LoadAsync(Client, Stream, channel, cancellationToken).WithStoreErrors().ConfigureAwait(false);
        var stored = _settings.StoredReaders?.Invoke(channel) ?? [];
        return [.. records.All, .. stored.Select(static name => new ReaderRecord(ReaderKind.Unlisted, name))];
    }

    public async Task<bool> RemoveReaderAsync(string channel, string reader, CancellationToken cancellationToken)
    {
        var partitions = (await DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false))?.Partitions.Count ?? 0;
        var records = await ReaderRecords.LoadAsync(Client, Stream, channel, cancellationToken).WithStoreErrors().ConfigureAwait(false);
        return await records.RemoveAsync(reader, partitions, cancellationToken).WithStoreErrors().ConfigureAwait(false);
    }

    private static IggyConsumer ConsumerOf(string reader)
        => reader.StartsWith(DurableChannels.ForeignGroupPrefix, StringComparison.Ordinal) ? IggyConsumer.Group(reader[DurableChannels.ForeignGroupPrefix.Length..]) : IggyConsumer.Of(reader);

    private StoredOffsets OffsetsOf(string channel) => new(Client, Stream, channel);

    private async Task<ulong?[][]> ListOffsetsAsync(string channel, int partitions, IReadOnlyList<string> readers, CancellationToken cancellationToken)
    {
        var records = await ReaderRecords.LoadAsync(Client, Stream, channel, cancellationToken).ConfigureAwait(false);
        var progress = new ulong?[readers.Count][];
        foreach (var (index, consumer) in readers.Select(ConsumerOf).Index())
        {
            progress[index] = new ulong?[partitions];
            for (var partition = 0u; partition < partitions; partition++)
            {
                progress[index][partition] = await OffsetsOf(channel).LoadOffsetAsync(consumer, partition, cancellationToken).ConfigureAwait(false)
                    ?? await records.FindReleasedAsync(consumer, partition, cancellationToken).ConfigureAwait(false);
            }
        }

        return progress;
    }

    /// <summary>Only a member may store the offsets of a consumer group.</summary>
    private async Task StoreAsMemberAsync(string channel, uint partition, IggyConsumer group, ulong done, CancellationToken cancellationToken)
    {
        await Client.JoinGroupAsync(Stream, channel, group.Id, cancellationToken).ConfigureAwait(false);

        // The poll waits until the server knows the member.
        (await Client.PollAsync(group, Stream, channel, null, PollingStrategy.First, 1, false, cancellationToken).ConfigureAwait(false)).Dispose();
        await OffsetsOf(channel).StoreAsync(group, partition, done, cancellationToken).ConfigureAwait(false);
        await Client.LeaveGroupAsync(Stream, channel, group.Id, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Stores progress unless the partition has lost a message that was read. Iggy would take an offset of an emptied partition that has grown again.</summary>
    private async Task<bool> TryStoreAsync(string channel, uint partition, IggyConsumer consumer, ulong done, ReadMark read, CancellationToken cancellationToken)
    {
        if (await LacksAsync(channel, partition, read).WaitAsync(cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        if (Client.IsEmbedded)
        {
            // The server checks again as it writes. Up to version 0.6.0 it does not, so the check above is still needed.
            await OffsetsOf(channel).StoreCheckedAsync(consumer, partition, done, read, cancellationToken).ConfigureAwait(false);
            return true;
        }

        // Iggy has no conditional write, so check again afterwards, even if the caller cancels.
        await OffsetsOf(channel).StoreAsync(consumer, partition, done, CancellationToken.None).ConfigureAwait(false);
        if (_markCheck is { } earlier && ReferenceEquals(earlier.Mark, read))
        {
            // This poll may have started before the write, so its result must not be reused.
            await earlier.Lacks.ConfigureAwait(false);
        }

        if (!await LacksAsync(channel, partition, read).ConfigureAwait(false))
        {
            return true;
        }

        await OffsetsOf(channel).StoreAsync(consumer, partition, 0, CancellationToken.None).ConfigureAwait(false);
        return false;
    }

    /// <summary>Returns whether a partition has certainly lost a message that was read.</summary>
    private Task<bool> LacksAsync(string channel, uint partition, ReadMark mark)
    {
        var check = _markCheck;
        if (check is null || check.Lacks.IsCompleted || !ReferenceEquals(check.Mark, mark))
        {
            _markCheck = check = new MarkCheck(mark, PollAsync());
        }

        return check.Lacks;

        async Task<bool> PollAsync()
        {
            try
            {
                using var polled = await Client.PollAscendingAsync(Stream, channel, partition, PollingStrategy.FromOffset(mark.Offset), 1, CancellationToken.None).ConfigureAwait(false);

                // Other servers also give an empty answer if they are behind, or cannot read.
                return polled.TryGetFirst(out var first) ? !mark.Fits(first) : Client.IsEmbedded && polled.CurrentOffset < mark.Offset;
            }
            catch (IggyException exception) when (exception.Failure is IggyFailure.Refused or IggyFailure.Malformed)
            {
                // Messages that cannot be read must not hold up the progress.
                return false;
            }
        }
    }

    private sealed record MarkCheck(ReadMark Mark, Task<bool> Lacks);
}
