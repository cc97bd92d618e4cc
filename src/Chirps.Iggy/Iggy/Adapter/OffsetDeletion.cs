using System.Globalization;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Adapter;

/// <summary>Deletes a stored offset such that no other node deletes it at the same time, which crashes servers of an Iggy 0.9 cluster.</summary>
/// <remarks>
/// A node announces its deletion as a record of the channel, and proceeds only if it then finds no other one. If the outcome is unknown, the record stays, and holds up further deletions
/// until it is too old. So a deletion that may still run is not repeated either.
/// </remarks>
internal readonly struct OffsetDeletion(IggyClient client, string stream, string channel, uint partition, IggyConsumer consumer)
{
    private const string Prefix = "chirps.deleting/";
    private const int Attempts = 8;

    /// <summary>The age at which a record no longer counts. A cluster settles a request within a change of its primary, which takes seconds.</summary>
    private const long RecordSeconds = 30;

    private string Key => string.Create(CultureInfo.InvariantCulture, $"{DurableChannels.HashOf(consumer.ToString())}.{partition}");

    /// <exception cref="IggyException">The server failed, or another deletion of the offset may be running.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await client.ConnectAsync(cancellationToken).ConfigureAwait(false);
        var record = client.IsCluster && client.ProtocolVersion <= VsrDialect.ProtocolVersion ? await AnnounceAsync(cancellationToken).ConfigureAwait(false) : null;
        try
        {
            await client.DeleteOffsetAsync(consumer, stream, channel, partition, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.ConsumerOffsetNotFound)
        {
            // There was none.
        }
        catch (IggyException exception) when (!exception.MayHaveTakenEffect)
        {
            await WithdrawAsync(record, cancellationToken).ConfigureAwait(false);
            throw;
        }

        await WithdrawAsync(record, cancellationToken).ConfigureAwait(false);
    }

    /// <returns>The name of the record; <see langword="null"/> if this user may not create one.</returns>
    private async Task<string?> AnnounceAsync(CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
            var own = new ReaderRecord(ReaderKind.Unlisted, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Key}/{now}/{Guid.NewGuid():N}"));
            try
            {
                await ReaderRecords.AddAsync(client, stream, channel, own, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (exception.Status == IggyStatus.Unauthorized)
            {
                return null;
            }

            if (!await HasOtherAsync(own, now, cancellationToken).ConfigureAwait(false))
            {
                return ReaderRecords.NameOf(own);
            }

            await WithdrawAsync(ReaderRecords.NameOf(own), cancellationToken).ConfigureAwait(false);
            if (attempt == Attempts)
            {
                throw IggyException.NotConnected($"Another deletion of the offset of {consumer} in channel {channel} may still be running. Try again in {RecordSeconds} s.");
            }

            await Task.Delay(Random.Shared.Next(10, 50 * attempt), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns whether another deletion of this offset is announced. Removes the old records of all offsets.</summary>
    private async Task<bool> HasOtherAsync(ReaderRecord own, long now, CancellationToken cancellationToken)
    {
        var hasOther = false;
        foreach (var other in (await ReaderRecords.LoadAsync(client, stream, channel, cancellationToken).ConfigureAwait(false)).All)
        {
            if (other == own || !other.Name.StartsWith(Prefix, StringComparison.Ordinal)
                || other.Name.Split('/') is not [_, var key, var time, _] || !long.TryParse(time, CultureInfo.InvariantCulture, out var since))
            {
                continue;
            }

            if (Math.Abs(now - since) > RecordSeconds)
            {
                await WithdrawAsync(ReaderRecords.NameOf(other), cancellationToken).ConfigureAwait(false);
            }
            else
            {
                hasOther |= key == Key;
            }
        }

        return hasOther;
    }

    private async Task WithdrawAsync(string? record, CancellationToken cancellationToken)
    {
        try
        {
            await (record is null ? Task.CompletedTask : client.DeleteGroupAsync(stream, channel, record, cancellationToken).AsTask()).ConfigureAwait(false);
        }
        catch (IggyException)
        {
            // Another node has removed it, or does so when it is too old.
        }
    }
}
