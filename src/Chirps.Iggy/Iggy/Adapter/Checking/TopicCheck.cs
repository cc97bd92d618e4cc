using System.Security.Cryptography;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Adapter.Checking;

/// <summary>
/// The operations on a channel that nodes rely on, with the code that nodes use. Each step returns what it found. It throws <see cref="IggyException"/> if the server fails, and
/// <see cref="InvalidDataException"/> if an answer is wrong.
/// </summary>
internal sealed class TopicCheck(IggyClient client, string stream, string topic)
{
    private const int MessagesPerPartition = 3;
    private const int PayloadBytes = 1024;
    private const string Name = "check";

    private static readonly IggyConsumer _reader = IggyConsumer.Of(Name);

    /// <summary>The messages of each partition. A cluster spreads the partitions, so that each server is the primary of some.</summary>
    private readonly IggyMessage[][] _sent = [.. Enumerable.Range(0, 2 * Math.Max(1, client.ClusterServers.Count)).Select(_ => NewMessages(topic))];

    /// <summary>Why a crash of the server may lose confirmed messages; <see langword="null"/> if no reason was found.</summary>
    public string? Caveat { get; private set; }

    /// <summary>Whether the topic may have been created.</summary>
    public bool MayExist { get; private set; } = true;

    private IggyStoreSettings Settings => new() { OnCaveat = why => Caveat = why };

    public async Task<string> CreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            var partitions = await ChannelMaker.PartitionsAsync(client, stream, topic, _sent.Length, expiry: 0, Settings, cancellationToken).ConfigureAwait(false);
            Require(partitions == _sent.Length, $"The topic has {partitions} partitions instead of {_sent.Length}.");
            return $"{topic}, with {partitions} partitions";
        }
        catch (IggyException failure) when (failure is { Failure: IggyFailure.Refused, MayHaveTakenEffect: false })
        {
            MayExist = false;
            throw;
        }
    }

    public async Task<string> ChangeAsync(CancellationToken cancellationToken)
    {
        var retention = TimeSpan.FromHours(1);
        await ChannelMaker.RetainAsync(client, stream, topic, (ulong)retention.TotalMicroseconds, cancellationToken).ConfigureAwait(false);
        var changed = await client.GetTopicAsync(stream, topic, cancellationToken).ConfigureAwait(false);
        Require(changed?.Topic.Settings.ExpiryMicroseconds == (ulong)retention.TotalMicroseconds, "The topic does not have the retention that was set.");
        return "the retention can be set";
    }

    public async Task<string> SendAsync(CancellationToken cancellationToken)
    {
        var writer = new ChannelWriter(new FixedSource(new IggyStore(client, stream, Settings)));
        for (var partition = 0u; partition < _sent.Length; partition++)
        {
            var result = await writer.WriteAsync(topic, partition, _sent[partition], cancellationToken).ConfigureAwait(false);
            if (result.Error is { } error)
            {
                throw error.InnerException as IggyException ?? error;
            }

            Require(result.Parts[0].Place is null or { Offset: 0 }, $"The first message of partition {partition} did not get offset 0.");
        }

        return $"{_sent.Length * MessagesPerPartition} messages{Primaries()}";
    }

    public async Task<string> ReadAsync(CancellationToken cancellationToken)
    {
        for (var partition = 0u; partition < _sent.Length; partition++)
        {
            await ExpectAsync(partition, PollingStrategy.First, from: 0, cancellationToken).ConfigureAwait(false);
            await ExpectAsync(partition, PollingStrategy.FromOffset(1), from: 1, cancellationToken).ConfigureAwait(false);
            await ExpectAsync(partition, PollingStrategy.FromOffset(MessagesPerPartition), from: MessagesPerPartition, cancellationToken).ConfigureAwait(false);
            await ExpectAsync(partition, PollingStrategy.Last, from: 0, cancellationToken).ConfigureAwait(false);
        }

        return $"all messages, in order and with their headers{Primaries()}";
    }

    public async Task<string> StoreOffsetsAsync(CancellationToken cancellationToken)
    {
        for (var partition = 0u; partition < _sent.Length; partition++)
        {
            await client.StoreOffsetAsync(_reader, stream, topic, partition, 1, cancellationToken).ConfigureAwait(false);
            await ExpectOffsetAsync(_reader, partition, 1, cancellationToken).ConfigureAwait(false);
            await client.DeleteOffsetAsync(_reader, stream, topic, partition, cancellationToken).ConfigureAwait(false);
            await ExpectOffsetAsync(_reader, partition, null, cancellationToken).ConfigureAwait(false);
        }

        return $"stored, read and deleted{Primaries()}";
    }

    public async Task<string> UseGroupAsync(CancellationToken cancellationToken)
    {
        var group = IggyConsumer.Group(Name);
        await client.CreateGroupAsync(stream, topic, Name, cancellationToken).ConfigureAwait(false);
        Require(await client.GetGroupsAsync(stream, topic, cancellationToken).ConfigureAwait(false) is [{ Name: Name }], "The server does not list the group that was created.");
        await client.JoinGroupAsync(stream, topic, Name, cancellationToken).ConfigureAwait(false);
        var hasReceived = false;
        for (var polls = 0; polls < _sent.Length && !hasReceived; polls++)
        {
            // Each poll goes to the member's next partition. A failed read can look like an empty one.
            using var polled = await client.PollAsync(group, stream, topic, null, PollingStrategy.First, 1, false, cancellationToken).ConfigureAwait(false);
            hasReceived = polled.Count == 1;
        }

        Require(hasReceived, "The only member of a group received no message.");
        for (var partition = 0u; partition < _sent.Length; partition++)
        {
            await client.StoreOffsetAsync(group, stream, topic, partition, 0, cancellationToken).ConfigureAwait(false);
            await ExpectOffsetAsync(group, partition, 0, cancellationToken).ConfigureAwait(false);
        }

        await client.LeaveGroupAsync(stream, topic, Name, cancellationToken).ConfigureAwait(false);
        return "created, listed, joined, read and left";
    }

    private static IggyMessage[] NewMessages(string topic) =>
    [
        .. Enumerable.Range(0, MessagesPerPartition)
            .Select(_ => DurableCodec.ToIggy(new DurableHeader(Guid.NewGuid(), MemberId.Parse(Name), topic, default, default, null, default), RandomNumberGenerator.GetBytes(PayloadBytes))),
    ];

    private static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new InvalidDataException(problem);
        }
    }

    private async Task ExpectAsync(uint partition, PollingStrategy strategy, int from, CancellationToken cancellationToken)
    {
        using var polled = await client.PollConfirmedAsync(stream, topic, partition, strategy, MessagesPerPartition, cancellationToken).ConfigureAwait(false);
        Require(polled.Count == MessagesPerPartition - from, $"A poll of partition {partition} ({strategy.Kind}) returned {polled.Count} messages instead of {MessagesPerPartition - from}.");
        var offset = from;
        foreach (var message in polled)
        {
            var sent = _sent[partition][offset];
            var isSame = message.Offset == (ulong)offset && message.Id == sent.Id && message.Payload.SequenceEqual(sent.Payload.Span)
                && DurableCodec.TryRead(message.UserHeaders, out var header, out _) && DurableCodec.IdOf(header.MessageId) == sent.Id;
            Require(isSame, $"Message {offset} of partition {partition} differs from the one that was sent.");
            offset++;
        }
    }

    private async Task ExpectOffsetAsync(IggyConsumer consumer, uint partition, ulong? expected, CancellationToken cancellationToken)
    {
        var stored = await client.GetOffsetAsync(consumer, stream, topic, partition, cancellationToken).ConfigureAwait(false);
        Require(stored?.StoredOffset == expected, $"The offset of {consumer} in partition {partition} is not the one that was stored last.");
    }

    /// <summary>Names the servers of a cluster that executed the last requests.</summary>
    private string Primaries()
    {
        var primaries = Enumerable.Range(0, _sent.Length).Select(partition => client.LastPrimaryOf(stream, topic, (uint)partition)).OfType<IggyClientOptions>();
        return client.IsCluster ? $", at {string.Join(", ", primaries.Select(ServerProbe.AddressOf).Distinct().Order(StringComparer.Ordinal))}" : "";
    }
}
