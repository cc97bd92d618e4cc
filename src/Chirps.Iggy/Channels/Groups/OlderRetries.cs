using System.Globalization;
using System.Text;
using Chirps.Channels.Groups.Core;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Groups;

/// <summary>
/// The channel in which version 0.3 recorded the retries of a group in a partition. Its last message is the text <c>1 ID NEXT OFFSET:ATTEMPTS:MILLISECONDS ...</c>: all messages before NEXT are
/// processed except the listed ones, the first of which has the hexadecimal ID.
/// </summary>
internal sealed class OlderRetries(IChannelStore store, string channel, string group, uint partition)
{
    private readonly string _name = $"{DurableChannels.RetriesPrefix}{partition}/{group}/{channel}";

    public async Task<bool> ExistAsync(CancellationToken cancellationToken)
        => Encoding.UTF8.GetByteCount(_name) <= IggyLimits.NameBytesMax && await store.DescribeAsync(_name, ExactEnds.None, cancellationToken).ConfigureAwait(false) is not null;

    /// <returns><see langword="null"/> if there is no note, or it is not valid for the messages that the partition has now.</returns>
    public async Task<WorkProgress?> ReadAsync(CancellationToken cancellationToken)
    {
        var note = await PollAsync(_name, 0, Seek.Newest, cancellationToken).ConfigureAwait(false);
        if (Encoding.UTF8.GetString(note is null ? [] : note.Payload.Span).Split(' ') is not ["1", var id, var end, _, ..] parts || !TryRead(end, out var next) || next == 0)
        {
            return null;
        }

        var keys = new List<KeyProgress>();
        foreach (var entry in parts[3..])
        {
            if (entry.Split(':') is not [var place, var tried, var failing] || !TryRead(place, out var offset) || offset >= next
                || !TryRead(tried, out var attempts) || !TryRead(failing, out var milliseconds)
                || await FindAsync(offset, cancellationToken).ConfigureAwait(false) is not { } message
                || (keys.Count == 0 && message.Id.ToString("x", CultureInfo.InvariantCulture) != id))
            {
                return null;
            }

            // That version has not read the keys of another program.
            var key = PartitionWork.KeyOf(message.IsForeign ? null : message.Header);
            keys.Add(new KeyProgress(
                key, offset, (int)Math.Min(attempts, int.MaxValue), FailingFor: attempts == 0 ? null : (long)Math.Min(milliseconds, long.MaxValue / 2)));
        }

        var last = await FindAsync(next - 1, cancellationToken).ConfigureAwait(false);
        return last is null ? null : new WorkProgress(next, IggyTime.ToMicroseconds(last.StoredAt), [.. keys.OrderBy(static key => key.From).DistinctBy(static key => key.Key)]);
    }

    public async Task DeleteAsync(CancellationToken cancellationToken)
    {
        try
        {
            await store.DeleteAsync(_name, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException exception) when (exception.IsRefusal)
        {
            // A remaining note does no harm, and the next owner tries again.
        }
    }

    private static bool TryRead(string text, out ulong number) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private async Task<ConsumedMessage?> FindAsync(ulong offset, CancellationToken cancellationToken)
        => await PollAsync(channel, partition, Seek.Offset(offset), cancellationToken).ConfigureAwait(false) is { } message && message.Offset == offset ? message : null;

    private async Task<ConsumedMessage?> PollAsync(string name, uint number, Seek seek, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await store.FindAsync(name, number, seek, 1, cancellationToken).ConfigureAwait(false);
            return ConsumedMessage.AllOf((int)number, polled).FirstOrDefault();
        }
        catch (StoreException exception) when (exception.Fault == StoreFault.Damaged)
        {
            return null;
        }
    }
}
