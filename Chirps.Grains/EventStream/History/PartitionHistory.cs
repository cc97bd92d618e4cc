using System.Text;
using Chirps.Channels.Groups;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Grains.EventStream;

/// <summary>Reads a partition for the pumps that are behind or ahead of the group. Thread-safe.</summary>
internal sealed class PartitionHistory : IDisposable
{
    // For all partitions together: 48 MiB, and about as much again if there are so many streams.
    private const int IndexedOffsetsMax = 8 * 1024 * 1024;
    private const int IndexedKeysMax = 1024 * 1024;

    private const int ReadMessagesMax = 512;

    private readonly SemaphoreSlim _turn = new(1);
    private readonly PartitionCursor _cursor;
    private readonly PartitionCursor _passCursor;
    private readonly CancellationToken _closed;

    public PartitionHistory(DeliveryServices services, int partition, ulong next, CancellationToken closed)
    {
        (Services, Partition, _closed) = (services, partition, closed);
        (_cursor, _passCursor) = (new(services.Reading, services.Channel, (uint)partition), new(services.Reading, services.Channel, (uint)partition));
        Keys = new KeyIndex(next, IndexedOffsetsMax / services.Options.Partitions, IndexedKeysMax / services.Options.Partitions);
        Pass = new SharedPass(Keys, ReadHashesAsync);
    }

    public DeliveryServices Services { get; }

    public int Partition { get; }

    public KeyIndex Keys { get; }

    public SharedPass Pass { get; }

    /// <summary>Reads the first messages of a range, and retries until that succeeds.</summary>
    /// <returns>The messages, and the offset after them. If there are none, those before that offset are missing.</returns>
    public async Task<(List<ConsumedMessage> Messages, ulong Next)> ReadAsync(OffsetRange range, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            var answer = await ReadAsync(_cursor, range.First, (int)Math.Min(range.End - range.First, ReadMessagesMax), cancellationToken);
            using var polled = answer.Messages;
            var all = polled is null ? [] : ConsumedMessage.AllOf(Partition, polled);
            List<ConsumedMessage> messages = [.. all.TakeWhile((message, index) => message.Offset == range.First + (ulong)index && message.Offset < range.End)];
            return (messages, messages is [.., var last] ? last.Offset + 1 : all.FirstOrDefault()?.Offset ?? answer.Next);
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose()
    {
        _cursor.Dispose();
        _passCursor.Dispose();
    }

    /// <returns>The offset after the last message.</returns>
    private static ulong Hash(PolledMessages polled, ulong from, Span<int> hashes)
    {
        Span<char> key = stackalloc char[IggyLimits.NameBytesMax];
        var next = from;
        foreach (var message in polled)
        {
            next = message.Offset + 1;
            var length = 0;
            if (message.Offset - from < (ulong)hashes.Length)
            {
                _ = UserHeaders.AreValid(message.UserHeaders) && UserHeaders.TryFind(message.UserHeaders, "chirps.key"u8, out var header) && Encoding.UTF8.TryGetChars(header.Value, key, out length);
                hashes[(int)(message.Offset - from)] = KeyIndex.HashOf(key[..length]);
            }
        }

        return next;
    }

    private async Task<bool> ReadHashesAsync(ulong from, Memory<int> hashes)
    {
        for (var (next, end) = (from, from + (ulong)hashes.Length); next < end;)
        {
            var answer = await ReadAsync(_passCursor, next, (int)(end - next), _closed);
            using var polled = answer.Messages;
            next = polled is null ? answer.Next : Hash(polled, from, hashes.Span);
        }

        return hashes.Span[0] == KeyIndex.Unknown && await _passCursor.OldestAsync(Services.Reading.Source.Required(), _closed) > from;
    }

    private async Task<PartitionAnswer> ReadAsync(PartitionCursor cursor, ulong from, int count, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reconnected = Services.Reading.ServerChanged;
            try
            {
                var answer = await cursor.ReadExistingAsync(Services.Reading.Source.Required(), from, count, cancellationToken);
                cursor.Succeed();

                // The group notices that too, and ends this object.
                return answer.IsRestart ? throw new StoreException(StoreFault.Replaced, "The partition has other messages now.") : answer;
            }
            catch (StoreException exception)
            {
                await cursor.RecoverAsync(exception, reconnected, cancellationToken);
            }
        }
    }
}
