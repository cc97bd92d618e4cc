using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// Finds channels and creates missing ones, such that a crash of the server loses no confirmed message. Iggy's defaults do not guarantee that, because a confirmed message may only be in
/// memory. Servers since 0.9 have topic options for it; older ones are told to flush after each send, see <see cref="IggyAppender"/>.
/// </summary>
internal static class ChannelMaker
{
    private const int GroupLogSegmentBytes = 16 * 1024 * 1024;

    /// <summary>Iggy accepts only multiples of this as the size of a segment.</summary>
    private const int SegmentStep = 512;

    /// <summary>The topic options that guarantee durability, newest first: those of release 0.9.0, and those of its previews.</summary>
    private static readonly byte[][] _safe =
    [
        new UserHeadersBuilder().Add("durability", "persisted").Add("consumer_offset_durability", "persisted").ToArray(),
        new UserHeadersBuilder().Add("enforce_fsync", HeaderKind.Boolean, [1]).Add("messages_required_to_save", HeaderKind.Unsigned32, [1, 0, 0, 0]).ToArray(),
    ];

    /// <summary>Returns the number of partitions of a channel. Creates the channel if it does not exist.</summary>
    /// <param name="client">The client of the server.</param>
    /// <param name="stream">The stream that contains the channels.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="partitions">The number of partitions for a new channel.</param>
    /// <param name="expiry">How long a new channel keeps messages, in microseconds; 0 for the server's default.</param>
    /// <param name="options">The other settings of a new channel.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="IggyException">The server refused the request or did not answer.</exception>
    public static async Task<int> PartitionsAsync(IggyClient client, string stream, string channel, int partitions, ulong expiry, IggyStoreSettings options, CancellationToken cancellationToken)
    {
        var onCaveat = options.OnCaveat;
        var topic = await client.GetTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false);
        if (topic is null)
        {
            var settings = SettingsOf(client, expiry, DurableChannels.HasHeartbeats(channel) ? GroupLogSegmentBytes : options.SegmentBytes, options.Copies);
            try
            {
                await CreateAsync(client, stream, channel, partitions, settings, onCaveat, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (IggyErrors.IsNoChannel(exception))
            {
                // Created only if it is missing: a user may have rights on the stream but not the right to create one.
                options.BeforeNewStream?.Invoke();
                await IfMissing(client.CreateStreamAsync(stream, cancellationToken), IggyStatus.StreamNameExists).ConfigureAwait(false);
                await CreateAsync(client, stream, channel, partitions, settings, onCaveat, cancellationToken).ConfigureAwait(false);
            }

            topic = await client.GetTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false);
        }
        else if (client.Dialect == IggyDialect.Vsr && !IsSafe(topic.Topic.Settings.Options.Span) && !IsSafe(topic.Topic.Settings.Defaults.Span))
        {
            await SecureAsync(client, stream, channel, topic.Topic.Settings, onCaveat, cancellationToken).ConfigureAwait(false);
        }

        return topic is { Partitions.Count: > 0 } found ? found.Partitions.Count : throw IggyException.Refused(IggyCommand.GetTopic, IggyStatus.PartitionNotFound);
    }

    /// <summary>Changes how long a channel keeps its messages, in microseconds.</summary>
    /// <exception cref="IggyException">The server refused the request or did not answer.</exception>
    public static async Task RetainAsync(IggyClient client, string stream, string channel, ulong expiry, CancellationToken cancellationToken)
    {
        var topic = await client.GetTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false) ?? throw IggyException.Refused(IggyCommand.UpdateTopic, IggyStatus.TopicNotFound);
        var settings = topic.Topic.Settings with { ExpiryMicroseconds = expiry };
        try
        {
            await client.UpdateTopicAsync(stream, channel, channel, settings, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Failure == IggyFailure.Refused && !settings.Options.IsEmpty)
        {
            // Protocol 0.12 rejects options that cannot be changed, even with the same value, and keeps options that are not named. Earlier protocols require them to be repeated.
            await client.UpdateTopicAsync(stream, channel, channel, settings with { Options = default }, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the options of a topic guarantee that confirmed messages are on stable storage.</summary>
    public static bool IsSafe(ReadOnlySpan<byte> options)
        => (UserHeaders.TryFind(options, "durability"u8, out var durability) && durability.Value.SequenceEqual("persisted"u8))
            || (UserHeaders.TryFind(options, "enforce_fsync"u8, out var sync) && IsTrue(sync) && UserHeaders.TryFind(options, "messages_required_to_save"u8, out var count) && IsOne(count));

    /// <summary>Retention removes whole segments, so a channel that has one gets small ones where the server has that option.</summary>
    private static TopicSettings SettingsOf(IggyClient client, ulong expiry, int segmentBytes, int copies)
    {
        var isSmall = client.Dialect == IggyDialect.Vsr && ChannelAge.RetentionOf(expiry) is not null;
        var segments = isSmall ? new UserHeadersBuilder().Add(KnownOptions.SegmentSize, (ulong)(segmentBytes / SegmentStep * SegmentStep)).ToArray() : [];
        return new TopicSettings { ExpiryMicroseconds = expiry, Options = (byte[])[.. segments, .. CopiesOption(client, copies)] };
    }

    private static byte[] CopiesOption(IggyClient client, int copies)
    {
        if (copies == 0 || client.IsEmbedded || client.ProtocolVersion < VsrDialect.Newest)
        {
            return [];
        }

        return new UserHeadersBuilder().Add("replication_factor", HeaderKind.Unsigned32, [(byte)copies, 0, 0, 0]).ToArray();
    }

    private static bool IsTrue(in UserHeader option) => option.Value.SequenceEqual((ReadOnlySpan<byte>)[1]) || option.Value.SequenceEqual("true"u8);

    private static bool IsOne(in UserHeader option) => option.Value.SequenceEqual((ReadOnlySpan<byte>)[1, 0, 0, 0]) || option.Value.SequenceEqual("1"u8);

    private static async ValueTask CreateAsync(IggyClient client, string stream, string channel, int partitions, TopicSettings settings, Action<string>? onCaveat, CancellationToken cancellationToken)
    {
        // The dialect is unknown after a lost connection. The channel must not be created without the options because of that.
        var hasOptions = client.Dialect switch
        {
            IggyDialect.Auto => throw IggyException.NotConnected("The connection was lost before the channel was created."),
            var dialect => dialect == IggyDialect.Vsr,
        };
        foreach (var options in hasOptions ? _safe : [])
        {
            try
            {
                await IfMissing(
                    client.CreateTopicAsync(stream, channel, partitions, settings with { Options = (byte[])[.. options, .. settings.Options.Span] }, cancellationToken),
                    IggyStatus.TopicNameExists).ConfigureAwait(false);
                return;
            }
            catch (IggyException exception) when (exception.Status is IggyStatus.UnknownOption or IggyStatus.InvalidOptionValue)
            {
                // Another release, which has other options.
            }
        }

        await IfMissing(client.CreateTopicAsync(stream, channel, partitions, settings, cancellationToken), IggyStatus.TopicNameExists).ConfigureAwait(false);
        if (hasOptions)
        {
            onCaveat?.Invoke("it has no topic option to write messages to disk before it confirms them");
        }
    }

    /// <summary>Adds the durability options to a topic that another program or an earlier version created, if the server allows it.</summary>
    private static async ValueTask SecureAsync(IggyClient client, string stream, string channel, TopicSettings settings, Action<string>? onCaveat, CancellationToken cancellationToken)
    {
        try
        {
            // Only the older options can be set on an existing topic.
            await client.UpdateTopicAsync(stream, channel, channel, settings with { Options = _safe[^1] }, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Failure == IggyFailure.Refused && !RetryPolicy.IsTransient(exception.Status))
        {
            onCaveat?.Invoke($"channel {channel} was created without the option durability = persisted, which cannot be added later");
        }
    }

    private static async ValueTask IfMissing<T>(ValueTask<T> creation, IggyStatus exists)
    {
        try
        {
            await creation.ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status == exists)
        {
            // It already exists.
        }
    }
}
