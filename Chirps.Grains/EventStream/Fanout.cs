namespace Chirps.Grains.EventStream;

/// <summary>The delivery of one message to several subscribers at the same time.</summary>
internal sealed class Fanout
{
    /// <summary>How long a subscriber may delay the others of its stream.</summary>
    private static readonly TimeSpan _stallTime = TimeSpan.FromMilliseconds(500);

    private readonly Subscriber[] _subscribers;
    private readonly Task[] _deliveries;
    private readonly ulong _offset;

    public Fanout(Subscriber[] subscribers, StreamMessage message, CancellationToken cancellationToken)
    {
        (_subscribers, _offset) = (subscribers, message.Offset);
        _deliveries = Array.ConvertAll(subscribers, subscriber => subscriber.DeliverAsync(message, cancellationToken));
        Completion = Task.WhenAll(_deliveries);
    }

    public Task Completion { get; }

    /// <summary>The deliveries that have failed, or are still running.</summary>
    public Stall[] Unfinished => Completion.IsCompletedSuccessfully
        ? []
        : [.. _subscribers.Zip(_deliveries, (subscriber, delivery) => new Stall(subscriber, _offset, delivery)).Where(static stall => !stall.IsOver)];

    /// <summary>Waits a moment for all subscribers, and returns the <see cref="Unfinished"/> deliveries.</summary>
    public async ValueTask<Stall[]> StalledAsync()
    {
        await Completion.WaitAsync(_stallTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Unfinished;
    }
}
