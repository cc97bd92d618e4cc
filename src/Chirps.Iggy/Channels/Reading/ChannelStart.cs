using System.ComponentModel;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Channels;

/// <summary>
/// Where to start reading a channel. When reading starts, this is resolved once to an offset in each partition. The reader then gets every message from
/// these offsets on, or a gap for messages that no longer exist. Messages removed before are not reported.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ChannelStart
{
    /// <summary>The maximum time span to search for a readable message after a damaged one.</summary>
    private static readonly TimeSpan _searchMax = TimeSpan.FromDays(1000);

    /// <summary>The reader whose stored progress takes precedence over all other settings. If only some partitions have progress, the others start at offset 0.</summary>
    public string? Reader { get; init; }

    /// <summary>The name under which the reader stores its progress; <see langword="null"/> if it stores none. Two readers that use the same name at once cause a warning.</summary>
    public string? Name { get; init; }

    /// <summary>The consumer group whose members share the partitions. Each partition starts after the progress of the group.</summary>
    public string? Group { get; init; }

    /// <summary>Other names under which the progress of the reader may be stored. The furthest one applies.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>The start offset in each partition; 0 for partitions that are not included.</summary>
    public ulong[]? Positions { get; init; }

    /// <summary>The first message. Other partitions start with messages stored at the same time or later.</summary>
    public (int Partition, ulong Offset)? Message { get; init; }

    /// <summary>The time to start at, by the server's clock. If nothing is set, reading starts with the oldest message.</summary>
    public DateTimeOffset? Instant { get; init; }

    /// <summary>
    /// Returns the other silos of the Orleans cluster, for the reader of a stream. Its <see cref="Name"/> on one of them is the same reader: when Orleans moves a queue, the new silo starts before the
    /// previous one has stopped.
    /// </summary>
    internal Func<IReadOnlyList<MemberId>>? MovesBetween { get; init; }

    /// <summary>What the reader had read when it got its <see cref="Positions"/>. If a partition no longer has that, reading begins with a gap that leads back.</summary>
    internal ChannelPlace? Read { get; init; }

    /// <summary>Returns the offset after the newest message of a partition.</summary>
    public static ulong EndOf(PartitionInfo partition) => partition is { Messages: 0, CurrentOffset: 0 } ? 0 : partition.CurrentOffset + 1;

    internal static ChannelStart At(ChannelPlace place) => new() { Positions = place.Positions, Read = place };

    /// <summary>Resolves the start offset in each partition.</summary>
    /// <param name="store">The store.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="known">The partitions, requested before this call, so that messages stored in the meantime are not skipped.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    internal async ValueTask<ulong[]> ResolveAsync(IChannelStore store, string channel, IReadOnlyList<PartitionSummary> known, CancellationToken cancellationToken)
    {
        // Order of precedence: the reader's stored progress, positions, a message, a time.
        // If nothing is set, start with the oldest message.
        var partitions = known.Count;
        if (Reader is { } reader && await StoredAsync(store, channel, [reader, .. Aliases], partitions, cancellationToken).ConfigureAwait(false) is { } stored)
        {
            return stored;
        }

        var starts = new ulong[partitions];
        if (Positions is { } positions)
        {
            positions.AsSpan(0, Math.Min(partitions, positions.Length)).CopyTo(starts);
            return starts;
        }

        var from = Instant;
        // An offset applies to one partition only. Use the time at which its message was stored for the others.
        if (Message is var (wanted, offset) && wanted < partitions)
        {
            var found = await store.FindOneAsync(channel, (uint)wanted, Seek.Offset(offset), cancellationToken).ConfigureAwait(false);
            from = found?.StoredAt;
        }

        for (var index = 0; index < partitions; index++)
        {
            starts[index] = Message is var (partition, first) && partition == index
                ? first
                : await SinceAsync(store, channel, known[index], from, cancellationToken).ConfigureAwait(false);
        }

        // A reader stores where it began, unless that is offset 0. So whatever is missing has expired since then, and must be reported.
        var hasMissed = Array.Exists(starts, static start => start > 0) && await HasRunBeforeAsync(store, channel, cancellationToken).ConfigureAwait(false);
        return hasMissed ? new ulong[partitions] : starts;
    }

    private async ValueTask<bool> HasRunBeforeAsync(IChannelStore store, string channel, CancellationToken cancellationToken)
    {
        if (this is not { Reader: not null, Instant: null, Message: null } || Name != Reader)
        {
            return false;
        }

        return (await store.TryListReadersAsync(channel, cancellationToken).ConfigureAwait(false)).Any(reader => reader.Kind == ReaderKind.Named && reader.Name == Name);
    }

    /// <returns>The offsets; <see langword="null"/> if the reader has stored no progress in any partition.</returns>
    internal static async ValueTask<ulong[]?> StoredAsync(IChannelStore store, string channel, string[] readers, int partitions, CancellationToken cancellationToken)
    {
        var starts = new ulong[partitions];
        var any = false;
        foreach (var reader in readers)
        {
            for (var index = 0; index < partitions; index++)
            {
                var stored = await store.LoadProgressAsync(channel, (uint)index, reader, cancellationToken).ConfigureAwait(false);
                starts[index] = Math.Max(starts[index], stored ?? 0);
                any |= stored is not null;
            }
        }

        return any ? starts : null;
    }

    /// <summary>Returns the first offset stored at or after a time. Without a time, returns the oldest one.</summary>
    internal static async ValueTask<ulong> SinceAsync(IChannelStore store, string channel, PartitionSummary known, DateTimeOffset? from, CancellationToken cancellationToken)
    {
        var (partition, end) = (known.Id, known.End);
        if (from is not { } instant)
        {
            return await store.OldestAsync(channel, known, cancellationToken).ConfigureAwait(false);
        }

        for (var step = TimeSpan.FromMilliseconds(1); ; step *= 2)
        {
            try
            {
                return (await store.FindOneAsync(channel, partition, Seek.Time(instant), cancellationToken).ConfigureAwait(false))?.Offset ?? end;
            }
            catch (StoreException exception) when (exception.Fault == StoreFault.Damaged && step < _searchMax)
            {
                // The message at that time is damaged. Search for the next readable one.
                instant += step;
            }
        }
    }
}
