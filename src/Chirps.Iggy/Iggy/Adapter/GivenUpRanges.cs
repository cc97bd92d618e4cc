using System.Globalization;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// The messages of a partition that an operator has given up. Each range is the record of a reader without progress, which older versions ignore.
/// Its name has the creation time of the topic, so that it does not apply to a copy. All methods throw <see cref="IggyException"/> if the server fails.
/// </summary>
internal readonly struct GivenUpRanges(IggyClient client, string stream, string channel, uint partition)
{
    public const string Prefix = "chirps.damaged/";

    /// <summary>Returns the offset after the range, if an error is that of <see cref="ThrowIfGivenUpAsync"/>.</summary>
    public static ulong? EndOf(IggyException exception) => (exception.InnerException as GivenUpException)?.End;

    public async Task AddAsync(OffsetRange range, CancellationToken cancellationToken)
    {
        var prefix = await OwnPrefixAsync(cancellationToken).ConfigureAwait(false);
        var name = string.Create(CultureInfo.InvariantCulture, $"{prefix}{range.First}/{range.Last}");
        await ReaderRecords.AddAsync(client, stream, channel, new ReaderRecord(ReaderKind.Unlisted, name), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>If a range has an offset, throws the error with which other servers report damage.</summary>
    public async Task ThrowIfGivenUpAsync(ulong offset, CancellationToken cancellationToken)
    {
        var records = await ReaderRecords.LoadAsync(client, stream, channel, cancellationToken).ConfigureAwait(false);
        var names = records.All.Select(static record => record.Name).Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal)).ToArray();
        if (names.Length == 0)
        {
            return;
        }

        var prefix = await OwnPrefixAsync(cancellationToken).ConfigureAwait(false);
        foreach (var name in names.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)))
        {
            if (Parse(name[prefix.Length..]) is var (first, last) && offset >= first && offset <= last)
            {
                var message = $"Messages {first} to {last} in partition {partition} of channel {channel} are damaged, and were given up.";
                throw new IggyException(IggyFailure.Refused, IggyStatus.InvalidBatchChecksum, mayHaveTakenEffect: false, message, new GivenUpException(last + 1));
            }
        }
    }

    private static OffsetRange? Parse(string text)
        => text.Split('/') is [var from, var to] && TryRead(from, out var first) && TryRead(to, out var last) ? new OffsetRange(first, last) : null;

    private static bool TryRead(string text, out ulong number) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private async Task<string> OwnPrefixAsync(CancellationToken cancellationToken)
    {
        var topic = await client.GetTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false)
            ?? throw IggyException.Refused(IggyCommand.GetTopic, IggyStatus.TopicNotFound);
        return string.Create(CultureInfo.InvariantCulture, $"{Prefix}{topic.Topic.CreatedMicroseconds}/{partition}/");
    }

    private sealed class GivenUpException(ulong end) : Exception
    {
        public ulong End => end;
    }
}
