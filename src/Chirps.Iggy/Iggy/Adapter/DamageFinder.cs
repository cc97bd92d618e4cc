using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <summary>Finds the first readable message after damaged ones in a partition.</summary>
internal sealed class DamageFinder(string channel, uint partition)
{
    /// <summary>The range of Iggy's errors about messages. Real servers also answer with one of them, 4100, if they cannot read a partition after a crash.</summary>
    private const uint FirstMessageError = 4000;

    private const uint LastMessageError = 4199;

    /// <summary>Whether an error concerns the messages of a partition, rather than a server that is unavailable or refuses the request.</summary>
    public static bool IsDamage(IggyException exception)
        => exception.Failure == IggyFailure.Malformed || (exception.Failure == IggyFailure.Refused && exception.Code is >= FirstMessageError and <= LastMessageError);

    /// <summary>Whether an error proves that a message is damaged. Readers skip a message only then; after any other error, also an unknown one, they wait.</summary>
    public static bool IsCorrupt(IggyException exception)
        => exception.Status is IggyStatus.InvalidMessageChecksum or IggyStatus.InvalidBatchChecksum or IggyStatus.InvalidMessagesSize or IggyStatus.TooSmallMessage or IggyStatus.InvalidOffset;

    /// <summary>
    /// Returns how far the next readable message is from an unreadable one. The steps first double and then halve, so that few requests are needed for any size.
    /// Readable messages between damaged ones can be passed.
    /// </summary>
    /// <param name="isReadable">Tries the message at a distance.</param>
    private static async Task<ulong> DistanceAsync(Func<ulong, Task<bool>> isReadable)
    {
        // Invariant: bad cannot be read, good can.
        var (bad, good) = (0ul, 1ul);
        while (!await isReadable(good).ConfigureAwait(false))
        {
            (bad, good) = (good, (2 * good) + 1);
        }

        while (good - bad > 1)
        {
            var middle = bad + ((good - bad) / 2);
            (bad, good) = await isReadable(middle).ConfigureAwait(false) ? (bad, middle) : (middle, good);
        }

        return good;
    }

    /// <summary>Searches with <see cref="DistanceAsync"/>, and makes sure that the error has lasted.</summary>
    /// <param name="client">The client of the server.</param>
    /// <param name="stream">The Iggy stream.</param>
    /// <param name="damaged">An offset that cannot be read.</param>
    /// <param name="end">The offset after the newest message.</param>
    /// <param name="why">The error of the server.</param>
    /// <param name="cancellationToken">Stops the search.</param>
    /// <returns>The first readable offset; the end if there is none before it.</returns>
    /// <exception cref="IggyException"><paramref name="why"/>, if not even the end can be read, or the error has not lasted.</exception>
    public async Task<ulong> BehindAsync(IggyClient client, string stream, ulong damaged, ulong end, IggyException why, CancellationToken cancellationToken)
    {
        var good = damaged + await DistanceAsync(async distance =>
        {
            var isReadable = await IsReadableAsync(client, stream, damaged + distance, cancellationToken).ConfigureAwait(false);
            return isReadable || damaged + distance < end ? isReadable : throw why;
        }).ConfigureAwait(false);

        // If the fault has ended during the search, these messages are not damaged.
        var hasPassed = await IsReadableAsync(client, stream, damaged, cancellationToken).ConfigureAwait(false)
            || await IsReadableAsync(client, stream, good - 1, cancellationToken).ConfigureAwait(false);
        return hasPassed ? throw why : good;
    }

    private async Task<bool> IsReadableAsync(IggyClient client, string stream, ulong offset, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await client.PollConfirmedAsync(stream, channel, partition, PollingStrategy.FromOffset(offset), 1, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (IggyException exception) when (IsCorrupt(exception))
        {
            return false;
        }
    }
}
