using System.ComponentModel;
using Chirps.Engine.Membership;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Channels;

/// <summary>
/// Where to start reading a channel. When reading starts, this is resolved once to an offset in each partition. The reader then gets every message from
/// these offsets on, or a gap for messages that no longer exist. Messages removed before are not reported.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ChannelStart
{
    private static readonly IggyConsumer _finder = IggyConsumer.Of("chirps.finder");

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

    /// <summary>Returns the offset after the newest message of a partition.</summary>
    public static ulong EndOf(PartitionInfo partition) => partition is { Messages: 0, CurrentOffset: 0 } ? 0 : partition.CurrentOffset + 1;

    /// <summary>Returns the oldest existing offset, or the end if there are no messages.</summary>
    internal static async ValueTask<ulong> FirstAsync(IggyClient client, string stream, string channel, uint partition, ulong end, CancellationToken cancellationToken)
    {
        try
        {
            return (await FindAsync(client, stream, channel, partition, PollingStrategy.First, cancellationToken).ConfigureAwait(false))?.Offset ?? end;
        }
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            // The oldest message is damaged. A reader that starts here skips it.
            return 0;
        }
    }

    /// <summary>Returns where a reader of everything starts. If the server counts messages but does not return them, that is before them, so that the gap is reported.</summary>
    internal static async ValueTask<ulong> OldestAsync(IggyClient client, string stream, string channel, PartitionInfo partition, CancellationToken cancellationToken)
    {
        var end = EndOf(partition);
        var first = await FirstAsync(client, stream, channel, partition.Id, end, cancellationToken).ConfigureAwait(false);
        return first < end ? first : end - Math.Min(end, partition.Messages);
    }

    /// <summary>Resolves the start offset in each partition.</summary>
    /// <param name="client">The client of the server.</param>
    /// <param name="stream">The Iggy stream.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="known">The partitions, requested before this call, so that messages stored in the meantime are not skipped.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    internal async ValueTask<ulong[]> ResolveAsync(IggyClient client, string stream, string channel, IReadOnlyList<PartitionInfo> known, CancellationToken cancellationToken)
    {
        // Order of precedence: the reader's stored progress, positions, a message, a time.
        // If nothing is set, start with the oldest message.
        var partitions = known.Count;
        if (Reader is { } reader && await StoredAsync(client, stream, channel, [reader, .. Aliases], partitions, cancellationToken).ConfigureAwait(false) is { } stored)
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
            var found = await FindAsync(client, stream, channel, (uint)wanted, PollingStrategy.FromOffset(offset), cancellationToken).ConfigureAwait(false);
            from = found?.StoredAt;
        }

        for (var index = 0; index < partitions; index++)
        {
            starts[index] = Message is var (partition, first) && partition == index
                ? first
                : await SinceAsync(client, stream, channel, known[index], from, cancellationToken).ConfigureAwait(false);
        }

        return starts;
    }

    /// <returns>The offsets; <see langword="null"/> if the reader has stored no progress in any partition.</returns>
    private static async ValueTask<ulong[]?> StoredAsync(IggyClient client, string stream, string channel, string[] readers, int partitions, CancellationToken cancellationToken)
    {
        var starts = new ulong[partitions];
        var any = false;
        foreach (var reader in readers)
        {
            for (var index = 0; index < partitions; index++)
            {
                var stored = await new ProgressStore(client, stream, channel).LoadAsync(reader, (uint)index, cancellationToken).ConfigureAwait(false);
                starts[index] = Math.Max(starts[index], stored ?? 0);
                any |= stored is not null;
            }
        }

        return any ? starts : null;
    }

    /// <summary>Returns the first offset stored at or after a time. Without a time, returns the oldest one.</summary>
    private static async ValueTask<ulong> SinceAsync(IggyClient client, string stream, string channel, PartitionInfo known, DateTimeOffset? from, CancellationToken cancellationToken)
    {
        var (partition, end) = (known.Id, EndOf(known));
        if (from is not { } instant)
        {
            return await OldestAsync(client, stream, channel, known, cancellationToken).ConfigureAwait(false);
        }

        for (var step = TimeSpan.FromMilliseconds(1); ; step *= 2)
        {
            try
            {
                return (await FindAsync(client, stream, channel, partition, PollingStrategy.FromTime(instant), cancellationToken).ConfigureAwait(false))?.Offset ?? end;
            }
            catch (IggyException exception) when (DamageFinder.IsCorrupt(exception) && step < _searchMax)
            {
                // The message at that time is damaged. Search for the next readable one.
                instant += step;
            }
        }
    }

    /// <summary>Returns the first message that a poll selects; <see langword="null"/> if there is none.</summary>
    internal static async ValueTask<(ulong Offset, DateTimeOffset StoredAt)?> FindAsync(
        IggyClient client, string stream, string channel, uint partition, PollingStrategy strategy, CancellationToken cancellationToken)
    {
        using var polled = await client.PollConfirmedAsync(_finder, stream, channel, partition, strategy, 1, cancellationToken).ConfigureAwait(false);
        return polled.TryGetFirst(out var message) ? (message.Offset, IggyTime.ToInstant(message.BrokerMicroseconds)) : null;
    }
}
