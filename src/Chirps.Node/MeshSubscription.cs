using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Chirps.Engine.Interest;
using Chirps.Engine.Membership;
using Chirps.Node.Interest;

namespace Chirps.Node;

/// <summary>
/// A subscriber's queue, bounded in messages and in bytes. A slow reader affects only its own queue: while it is full, new messages are
/// dropped for this subscriber and counted. Durable messages are not dropped, but wait at the server. One reader at a time.
/// </summary>
public sealed class MeshSubscription : IDisposable
{
    /// <summary>Subscribes to all topics instead of one, except those between nodes, for example of consensus groups.</summary>
    public const string AllTopics = "*";

    private const int GapsMax = 64;

    private readonly MessageQueue<InboundMessage> _queue;
    private readonly Action<MeshSubscription> _remove;
    private Channel<MessageGap>? _gaps;
    private long _dropped;
    private volatile bool _isEnded;

    internal MeshSubscription(string topic, int capacity, long capacityBytes, Action<MeshSubscription> remove)
    {
        Topic = topic;
        _remove = remove;
        _queue = new MessageQueue<InboundMessage>(capacity, capacityBytes);
        Entry = new LinkedListNode<MeshSubscription>(this);
    }

    /// <summary>The topic.</summary>
    public string Topic { get; }

    /// <summary>The maximum number of waiting messages.</summary>
    public int Capacity => _queue.CountMax;

    /// <summary>
    /// The waiting messages. Dispose each one after use: its buffer is then reused, and a Durable message counts as processed. Unprocessed Durable messages are delivered again after a restart.
    /// </summary>
    public ChannelReader<InboundMessage> Messages => _queue.Reader;

    /// <summary>Reports of Durable messages that may be missing. If they are not read, only the newest ones are kept.</summary>
    public ChannelReader<MessageGap> Gaps => GapQueue.Reader;

    /// <summary>The number of messages that were dropped because the queue was full.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>The number of messages that were put into the queue.</summary>
    public long Received => _queue.Written;

    /// <summary>
    /// Reads the messages as they arrive. Each one counts as processed, and is disposed, when the next one is requested. If the loop is left or throws, its current message has not been processed.
    /// </summary>
    /// <param name="cancellationToken">Ends the enumeration, even while messages wait.</param>
    public async IAsyncEnumerable<InboundMessage> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await foreach (var message in Messages.ReadAllAsync(cancellationToken).ConfigureAwait(false))
        {
            yield return message;
            message.Dispose();
            cancellationToken.ThrowIfCancellationRequested(); // a channel checks its token only while it is empty
        }
    }

    /// <summary>
    /// Selects topics for a subscription to all topics; <see langword="null"/> for all. Called for each message on the transport's thread, before the topic's own
    /// subscribers are looked up, so it may subscribe by name in time for this very message.
    /// </summary>
    internal Func<string, bool>? Filter { get; init; }

    /// <summary>
    /// Set while it is unknown whether the subscription has a reader.
    /// Acknowledgements of messages that only it receives wait for the result; <see langword="null"/> means that it could not be determined in time.
    /// </summary>
    internal Task<bool?>? IsWanted { get; set; }

    /// <summary>The queue of <see cref="Messages"/>.</summary>
    internal MessageQueue<InboundMessage> Queue => _queue;

    /// <summary>Whether the reader needs each payload as an array that it can keep. A small one is then copied once instead of twice, see <see cref="InboundMessage.OwnArray"/>.</summary>
    internal bool KeepsPayloads { get; set; }

    /// <summary>The shape of <see cref="Topic"/> if that is a pattern, otherwise the default value.</summary>
    internal PatternShape Shape { get; init; }

    /// <summary>Makes other members emit the topic to this node; <see langword="null"/> for an internal topic, and with a <see cref="Filter"/>.</summary>
    internal Announcement? Announcement { get; set; }

    /// <summary>The announcement of the topic that was added last, or else <see cref="Announcement"/>. A member that has it also has the earlier ones.</summary>
    internal Announcement? LastAnnouncement { get => field ?? Announcement; set; }

    /// <summary>The topics from <see cref="SubscriberTable.AddTopic"/>, and how often each was added. Guarded by the lock of the table.</summary>
    internal Dictionary<string, (int Uses, Announcement? Announcement)>? AddedTopics { get; set; }

    /// <summary>Called on the thread pool with a member whose emitted messages may be missing, see <see cref="MissedEmits"/>. Must not throw.</summary>
    internal Action<MemberId>? Missed { get; set; }

    /// <summary>The entry in the list of all subscriptions, which is removed in constant time.</summary>
    internal LinkedListNode<MeshSubscription> Entry { get; }

    /// <summary>See <see cref="SubscriberTable.MakeLocalOnly"/>.</summary>
    internal bool IsLocalOnly { get; set; }

    /// <summary>Whether its host stops, so that the subscriber is expected back for the Durable messages that it has not received.</summary>
    internal bool ResumesAfterRestart { get; set; }

    /// <summary>Whether it was disposed.</summary>
    internal bool IsEnded => _isEnded;

    /// <summary>Created on first use, because most subscriptions never have a gap.</summary>
    private Channel<MessageGap> GapQueue => LazyInitializer.EnsureInitialized(
        ref _gaps, static () => Channel.CreateBounded<MessageGap>(new BoundedChannelOptions(GapsMax) { FullMode = BoundedChannelFullMode.DropOldest }));

    /// <summary>Ends the subscription. Waiting messages can still be read; then the reader completes.</summary>
    public void Dispose()
    {
        _isEnded = true;
        _remove(this);
        _queue.TryComplete();
    }

    /// <summary>Ends the subscription, and removes the waiting messages. Durable ones stay unprocessed.</summary>
    /// <returns>The number of Control messages among them.</returns>
    internal int Discard()
    {
        Dispose();
        var count = 0;
        while (Messages.TryRead(out var message))
        {
            count += message.Profile == Profile.Control ? 1 : 0;
        }

        return count;
    }

    /// <inheritdoc cref="InterestAnnouncer.WaitAsync" />
    internal Task<bool> WaitUntilAnnouncedAsync() => LastAnnouncement?.WaitAsync() ?? Task.FromResult(true);

    /// <summary>Returns whether the subscription receives the stored messages of a topic.</summary>
    internal bool Wants(string topic) => Topic == topic || (Topic == AllTopics && !Topics.IsInternal(topic) && Filter?.Invoke(topic) != false);

    /// <summary>Adds a message to the queue, or disposes it if there is no room.</summary>
    internal bool TryPost(InboundMessage message)
    {
        if (TryTake(message))
        {
            return true;
        }

        message.Dispose();
        Interlocked.Increment(ref _dropped);
        return false;
    }

    /// <summary>Adds a stored message to the queue if there is room. If not, nothing is lost: the message is offered again.</summary>
    internal bool TryTake(InboundMessage message) => _queue.TryWrite(message, message.Bytes);

    internal void Tell(MessageGap gap) => GapQueue.Writer.TryWrite(gap);

    internal SubscriptionReport Report()
    {
        var (count, bytes) = _queue.Waiting;
        return new(Topic, count, Capacity, Received, Dropped) { QueuedBytes = bytes, CapacityBytes = _queue.BytesMax };
    }
}
