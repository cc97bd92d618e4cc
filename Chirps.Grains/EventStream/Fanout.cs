namespace Chirps.Grains.EventStream;

/// <summary>The delivery of one message to several subscribers at the same time.</summary>
internal sealed class Fanout
{
    /// <summary>How long a subscriber may delay the others of its stream.</summary>
    private static readonly TimeSpan _stallTime = TimeSpan.FromMilliseconds(500);

    private readonly Subscriber[] _subscribers;
    private readonly Task[] _deliveries;

    public Fanout(Subscriber[] subscribers, StreamMessage message, CancellationToken cancellationToken)
    {
        _subscribers = subscribers;
        _deliveries = Array.ConvertAll(subscribers, subscriber => subscriber.DeliverAsync(message, cancellationToken));
        Completion = Task.WhenAll(_deliveries);
    }

    public Task Completion { get; }

    /// <summary>The subscribers that have failed, or are still working.</summary>
    public Subscriber[] Unfinished => Completion.IsCompletedSuccessfully ? [] : [.. _subscribers.Where((_, index) => !_deliveries[index].IsCompletedSuccessfully)];

    /// <summary>Waits a moment for all subscribers, and returns the <see cref="Unfinished"/> ones.</summary>
    public async ValueTask<Subscriber[]> StalledAsync()
    {
        await Completion.WaitAsync(_stallTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Unfinished;
    }
}
