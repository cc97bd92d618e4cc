using System.Buffers.Binary;
using Chirps.Channels.Stores;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Copying;

/// <summary>
/// A partition with copied messages. Each has its offset in the source in a header. So the partition itself tells where an interrupted copy continues, and which of its offsets
/// corresponds to the progress of a reader.
/// </summary>
internal sealed class TargetPartition(IChannelStore store, string channel, uint partition)
{
    private static ReadOnlySpan<byte> HeaderKey => "chirps.copied"u8;

    /// <summary>Returns a message with the header. It replaces that of an earlier copy.</summary>
    public static IggyMessage WithSourceOffset(IggyMessage message, ulong offset)
    {
        var headers = message.UserHeaders.ToArray();
        if (UserHeaders.TryFind(headers, HeaderKey, out var earlier) && earlier.ValueKind == HeaderKind.Unsigned64 && headers.AsSpan().Overlaps(earlier.Value, out var at))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(headers.AsSpan(at), offset);
            return message with { UserHeaders = headers };
        }

        return message with { UserHeaders = (byte[])[.. headers, .. new UserHeadersBuilder().Add("chirps.copied", offset).ToArray()] };
    }

    /// <summary>Returns the newest message; <see langword="null"/> if the partition is empty.</summary>
    public Task<TargetMessage?> FindLastAsync(CancellationToken cancellationToken) => FindAsync(Seek.Newest, cancellationToken);

    /// <summary>Returns the offset before which all messages are copies from offsets before <paramref name="sourceOffset"/>.</summary>
    public async Task<ulong> TranslateAsync(ulong sourceOffset, CancellationToken cancellationToken)
    {
        if (await FindAsync(Seek.Oldest, cancellationToken).ConfigureAwait(false) is not { SourceOffset: { } firstSource } first
            || await FindLastAsync(cancellationToken).ConfigureAwait(false) is not { } last)
        {
            return 0;
        }

        var (low, high) = (IsProcessed(last) ? last.Offset + 1 : 0, last.Offset + 1);
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            var found = await FindAsync(Seek.Offset(middle), cancellationToken).ConfigureAwait(false);
            (low, high) = found is not null && IsProcessed(found) ? (found.Offset + 1, high) : (low, middle);
        }

        return low;

        // A node may have published to the target during the copy. Later copies are then further from the first one than in the source, and no reader may start behind its message.
        bool IsProcessed(TargetMessage message) => message.SourceOffset is { } source && source < sourceOffset && message.Offset + firstSource <= source + first.Offset;
    }

    private async Task<TargetMessage?> FindAsync(Seek seek, CancellationToken cancellationToken)
    {
        using var polled = await store.FindAsync(channel, partition, seek, 1, cancellationToken).ConfigureAwait(false);
        if (!polled.TryGetFirst(out var message))
        {
            return null;
        }

        var isCopy = UserHeaders.TryFind(message.UserHeaders, HeaderKey, out var header) && header.ValueKind == HeaderKind.Unsigned64;
        return new TargetMessage(message.Offset, message.Id, isCopy ? header.Unsigned64 : null);
    }
}

/// <summary>A message in the target of a copy.</summary>
/// <param name="Offset">Its offset there.</param>
/// <param name="Id">Its id.</param>
/// <param name="SourceOffset">Its offset in the source; <see langword="null"/> if it was not copied.</param>
internal sealed record TargetMessage(ulong Offset, UInt128 Id, ulong? SourceOffset);
