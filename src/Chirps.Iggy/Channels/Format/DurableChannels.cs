using System.ComponentModel;
using System.IO.Hashing;
using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Backend;

/// <summary>
/// The names of channels and consumers. A channel is a topic of the same name in the cluster's only Iggy stream. These names are part of the
/// contract with other readers and are documented in <c>docs/contributors/durable-format.md</c>.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DurableChannels
{
    /// <summary>The channel of broadcasts. Each message is stored once for all nodes.</summary>
    public const string Broadcast = "chirps.broadcast";

    /// <summary>The prefix of channel names that are reserved for Chirps.</summary>
    public const string ReservedPrefix = "chirps.";

    /// <summary>The suffix of dead-letter channels. It follows the name of the channel or topic that the messages come from.</summary>
    internal const string DeadLetterSuffix = ".dead";

    /// <summary>The prefix of the consumer names in which groups that share work store their progress, followed by the name of the group.</summary>
    internal const string GroupPrefix = "chirps.group/";

    /// <summary>The channel whose order decides which member of a group owns a partition.</summary>
    internal const string GroupLog = "chirps.groups";

    /// <summary>The channel in which nodes record their addresses.</summary>
    internal const string Seeds = "chirps.seeds";

    /// <summary>The channel that records which groups are paused, and where they were moved.</summary>
    internal const string Steering = "chirps.steering";

    /// <summary>The prefix of the consumer names in which a group stores its progress after a move, followed by the id of the move.</summary>
    internal const string MovedPrefix = "chirps.moved/";

    /// <summary>The prefix of the channels of <c>AddChirpsStreams</c>, followed by the service, a slash and the provider.</summary>
    internal const string ProviderPrefix = "orleans/";

    /// <summary>The group that reads such a channel.</summary>
    internal const string ProviderGroup = "orleans";

    /// <summary>The prefix of the channels in which version 0.3 stored the retries of groups, followed by partition, group and channel.</summary>
    internal const string RetriesPrefix = "chirps.retries/";

    /// <summary>Precedes the name of another program's group where its progress is loaded or stored. It is never stored itself.</summary>
    internal const string ForeignGroupPrefix = "chirps.foreign/";

    /// <summary>The prefix of the consumer of a silo's subscriptions without a token, followed by the name of the node.</summary>
    internal const string SiloPrefix = "chirps.stream.";

    /// <summary>The prefix of the names by which a resent dead letter finds a subscriber of <c>chirps-durable</c> that has no reader or group.</summary>
    internal const string UnnamedPrefix = "chirps.unnamed/";

    /// <summary>The prefix of the names with which readers without a group count crashes.</summary>
    internal const string AttemptPrefix = "chirps.attempt/";

    /// <summary>The consumer before whose offset all dead letters were resent or discarded.</summary>
    internal const string Resender = "chirps.resent";

    /// <summary>The prefix of channels that are being removed. For an inbox, the name of its node follows.</summary>
    internal const string RemovedPrefix = "chirps.removed.";

    /// <summary>The prefix of channels that the check of a server creates and deletes.</summary>
    internal const string CheckPrefix = ReservedPrefix + "check.";

    private const string LeadPrefix = SiloPrefix + "/ahead/";
    private const string SubscriptionsPrefix = "chirps.subscriptions/";
    private const string SettledPrefix = "chirps.settled/";
    private const string ArchivePrefix = "chirps.archive.";
    private const string InboxPrefix = "chirps.inbox.";
    private const string ConsumerPrefix = "chirps.node.";

    /// <summary>Whether a name is reserved for Chirps.</summary>
    internal static bool IsReserved(string name) => name.StartsWith(ReservedPrefix, StringComparison.Ordinal);

    /// <summary>Whether running nodes keep writing small records to a channel. They mean nothing to other readers, or in another store.</summary>
    internal static bool HasHeartbeats(string channel) => channel is GroupLog or Seeds;

    internal static bool HasDeadLetters(string channel) => channel.EndsWith(DeadLetterSuffix, StringComparison.Ordinal);

    /// <summary>Returns the channel with the ids of the dead letters that were resent or discarded.</summary>
    internal static string SettledOf(string letters)
        => SettledPrefix + (Encoding.UTF8.GetByteCount(letters) < 200 ? letters[..^DeadLetterSuffix.Length] : $"{HashOf(letters):x16}");

    internal static bool IsOfSettled(string channel) => channel.StartsWith(SettledPrefix, StringComparison.Ordinal);

    /// <summary>Returns the channel with the processed messages that a former host has handed over.</summary>
    /// <param name="host">That node.</param>
    /// <param name="number">1, or more for its later stores.</param>
    /// <param name="channel">The channel that had the messages.</param>
    internal static string Archive(MemberId host, int number, string channel)
    {
        var prefix = number == 1 ? $"{ArchivePrefix}{host}." : $"{ArchivePrefix}{host}~{number}.";
        return prefix + (Encoding.UTF8.GetByteCount(prefix + channel) <= IggyLimits.NameBytesMax ? channel : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(channel))));
    }

    internal static bool IsArchive(string channel) => channel.StartsWith(ArchivePrefix, StringComparison.Ordinal);

    /// <summary>Whether a channel has the events of a provider of <c>AddChirpsStreams</c>.</summary>
    internal static bool IsOfProvider(string channel) => channel.StartsWith(ProviderPrefix, StringComparison.Ordinal) && channel.IndexOf('/', ProviderPrefix.Length) > 0;

    /// <summary>Returns the prefix of the channels with the subscriptions of such a channel. The number of a generation follows.</summary>
    internal static string SubscriptionsOf(string events)
        => $"{SubscriptionsPrefix}{(Encoding.UTF8.GetByteCount(events) < 200 ? events[ProviderPrefix.Length..] : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(events))))}/";

    /// <summary>Whether a channel has such subscriptions. They are never processed, and never unread.</summary>
    internal static bool IsOfSubscriptions(string channel) => channel.StartsWith(SubscriptionsPrefix, StringComparison.Ordinal);

    /// <summary>Returns the subscription of a grain whose progress a reader stores, if any.</summary>
    internal static Guid? SubscriptionOfReader(string name)
        => name.StartsWith(SiloPrefix, StringComparison.Ordinal) && Guid.TryParseExact(name.AsSpan(name.LastIndexOf('/') + 1), "N", out var id) ? id : null;

    /// <summary>Returns the reader of a subscription that is ahead of its silo's reader.</summary>
    internal static string LeadOf(Guid subscription, string reader) => $"{LeadPrefix}{subscription:N}/{HashOf(reader):x16}";

    /// <summary>The reverse of <see cref="LeadOf"/>; <see langword="null"/> for other names.</summary>
    internal static Guid? SubscriptionOfLead(string? name)
        => name?.StartsWith(LeadPrefix, StringComparison.Ordinal) == true && Guid.TryParseExact(name[LeadPrefix.Length..].Split('/')[0], "N", out var id) ? id : null;

    /// <summary>Whether silos find a reader only by its record.</summary>
    internal static bool NeedsRecord(string name) => name.StartsWith(SiloPrefix, StringComparison.Ordinal) && name.Contains('/', StringComparison.Ordinal);

    /// <summary>Returns the start of the record that says which channels a silo's reader has seen.</summary>
    internal static string SeenPrefixOf(string reader) => $"chirps.seen/{HashOf(reader):x16}/";

    /// <summary>Returns the reader that the subscriptions without a token share on a node's silo.</summary>
    internal static string ReaderOfSilo(MemberId node) => SiloPrefix + node;

    /// <summary>Returns the reader that the silos of an Orleans service share.</summary>
    internal static string ReaderOfService(string service) => $"{SiloPrefix}/{HashOf(service):x16}";

    /// <summary>Returns what stands for a name in the name of a record, whose length is limited.</summary>
    internal static ulong HashOf(string name) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(name));

    /// <summary>Returns a unique ordering key for a message that needs no order.</summary>
    internal static string SingleKey(Guid id) => id.ToString("N");

    /// <summary>Returns the channel of messages to one node.</summary>
    public static string Inbox(MemberId node) => InboxPrefix + node;

    /// <summary>Whether a channel is the inbox of a node. An inbox has a single partition, so all its messages are ordered.</summary>
    public static bool IsInbox(string channel) => channel.StartsWith(InboxPrefix, StringComparison.Ordinal);

    /// <summary>Returns the owner of an inbox; <see langword="null"/> if the channel is not an inbox.</summary>
    internal static MemberId? NodeOf(string channel) => IsInbox(channel) && MemberId.TryParse(channel[InboxPrefix.Length..], out var node) ? node : null;

    /// <summary>
    /// Returns the node whose progress a consumer stores; <see langword="null"/> if it does not belong to a node. Consumers for single topics have a slash and more after the node name.
    /// </summary>
    internal static string? NodeOfReader(string? name)
        => name?.StartsWith(ConsumerPrefix, StringComparison.Ordinal) == true ? name[ConsumerPrefix.Length..].Split('/')[0] : null;

    /// <summary>Whether progress with a name is that of a reader, of the group of that name, or of one topic of a node's reader.</summary>
    internal static bool BelongsTo(string name, string reader)
        => name == reader || name == GroupPrefix + reader || (NodeOfReader(reader) is not null && name.StartsWith(reader + "/", StringComparison.Ordinal));

    /// <summary>Returns the number of partitions for a new channel.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="partitions">The configured number for channels other than inboxes.</param>
    public static int PartitionsOf(string channel, int partitions) => IsInbox(channel) || IsOfSettled(channel) || channel is GroupLog or Steering or Seeds ? 1 : partitions;

    /// <summary>Returns the partitioning of a message. Messages with the same ordering key go to the same partition, and so keep their order.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="orderingKey">1 to 255 bytes of UTF-8. The message's topic if the sender has set no key.</param>
    /// <exception cref="ArgumentException">The key is empty or too long.</exception>
    public static Partitioning PartitioningOf(string channel, string orderingKey)
        => IsInbox(channel) ? Partitioning.To(0) : Partitioning.ByKey(orderingKey);

    /// <summary>Returns the partition for an ordering key.</summary>
    internal static uint PartitionOf(string channel, string orderingKey, int partitions)
    {
        Span<byte> key = stackalloc byte[IggyLimits.NameBytesMax];
        return IsInbox(channel) ? 0 : Partitioning.PartitionOf(key[..Encoding.UTF8.GetBytes(orderingKey, key)], (uint)partitions);
    }

    /// <summary>Returns the consumer under which a node stores its progress.</summary>
    public static IggyConsumer Reader(MemberId node) => IggyConsumer.Of(ReaderOf(node));

    /// <summary>Returns the name under which a node stores its progress.</summary>
    internal static string ReaderOf(MemberId node) => ConsumerPrefix + node;

    /// <summary>
    /// Returns the two names under which a node stores its progress in one topic; the lower offset applies. An Iggy server identifies a consumer by a 32-bit hash of its name. Two
    /// topics can collide in one of their names, but practically not in both.
    /// </summary>
    internal static string[] TopicReaders(MemberId node, string topic)
    {
        var self = node.ToString();
        // The name of a consumer has at most 255 bytes, so long topics are replaced by a hash.
        var name = Encoding.UTF8.GetByteCount(topic) + Encoding.UTF8.GetByteCount(self) < 200 ? topic : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(topic)));
        return [$"{ConsumerPrefix}{self}/1/{name}", $"{ConsumerPrefix}{self}/2/{name}"];
    }
}
