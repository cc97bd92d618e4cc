using System.Runtime.CompilerServices;
using Chirps.Channels.Stores;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Copying;

/// <summary>Reads a partition that is being copied, in batches of about a mebibyte.</summary>
internal sealed class SourcePartition(IChannelStore store, string channel, uint partition)
{
    private const int BatchMessages = 1024;
    private const int BatchBytes = 1024 * 1024;

    private int _count = 1;

    /// <summary>Returns the next messages; none at the end.</summary>
    /// <exception cref="StoreException">The server failed, or the first message is damaged.</exception>
    public async Task<List<StoredMessage>> ReadAsync(ulong from, CancellationToken cancellationToken)
    {
        try
        {
            var messages = await ReadAsync(from, _count, cancellationToken).ConfigureAwait(false);
            var bytes = messages.Sum(static one => (long)one.Message.Payload.Length + one.Message.UserHeaders.Length);
            _count = (int)Math.Clamp((long)BatchBytes * messages.Count / Math.Max(1, bytes), 1, Math.Min(BatchMessages, 4 * _count));
            return messages;
        }
        catch (StoreException) when (_count > 1)
        {
            // Real servers do not limit the size of an answer, so it may have been too large. Or only a later message is damaged.
            _count = 1;
            return await ReadAsync(from, 1, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns all messages that are not damaged.</summary>
    /// <exception cref="StoreException">The server failed.</exception>
    public async IAsyncEnumerable<StoredMessage> ReadIntactAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var next = await store.FirstAsync(channel, partition, cancellationToken).ConfigureAwait(false) ?? 0;
        while (true)
        {
            List<StoredMessage> batch;
            try
            {
                batch = await ReadAsync(next, cancellationToken).ConfigureAwait(false);
            }
            catch (StoreException damage) when (damage.Fault == StoreFault.Damaged)
            {
                next = await SkipDamageAsync(next, cancellationToken).ConfigureAwait(false);
                continue;
            }

            if (batch.Count == 0)
            {
                yield break;
            }

            next = batch[^1].Offset + 1;
            foreach (var message in batch)
            {
                yield return message;
            }
        }
    }

    /// <summary>Returns the first offset after damaged messages.</summary>
    public async Task<ulong> SkipDamageAsync(ulong damaged, CancellationToken cancellationToken)
    {
        var history = new ReadHistory(channel, partition) { End = damaged + 1 };
        await store.CheckAsync(history, cancellationToken).ConfigureAwait(false);
        var answer = await store.ReadAsync(history, damaged, 1, awaited: null, cancellationToken).ConfigureAwait(false);
        answer.Messages?.Dispose();
        return answer.IsRestart ? throw new StoreException(StoreFault.NoSuchOffset, $"Channel {channel} was emptied during the copy.") : answer.Next;
    }

    private async Task<List<StoredMessage>> ReadAsync(ulong from, int count, CancellationToken cancellationToken)
    {
        using var polled = await store.FindAsync(channel, partition, Seek.Offset(from), count, cancellationToken).ConfigureAwait(false);
        var messages = new List<StoredMessage>(polled.Count);
        foreach (var message in polled)
        {
            if (message.Offset >= from)
            {
                var copy = new IggyMessage(message.Payload.ToArray()) { Id = message.Id, UserHeaders = message.UserHeaders.ToArray(), OriginMicroseconds = message.OriginMicroseconds };
                messages.Add(new StoredMessage(message.Offset, message.BrokerMicroseconds, copy));
            }
        }

        return messages;
    }
}
