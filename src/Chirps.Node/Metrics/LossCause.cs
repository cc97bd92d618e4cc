namespace Chirps.Node;

/// <summary>Why a Control or Durable message, or an event, did not reach its reader. The values of the metric label <c>cause</c>.</summary>
internal enum LossCause
{
    /// <summary>The queue of a subscription was full.</summary>
    SubscriberFull,

    /// <summary>The queue of a watcher of members, key-values or the outbox was full.</summary>
    WatcherFull,

    /// <summary>The reader of an HTTP stream was too slow.</summary>
    HttpReaderSlow,

    /// <summary>The host stopped before the handler was done.</summary>
    Stopped,

    /// <summary>Stored or queued messages were damaged, or removed before they were read.</summary>
    Gap,

    /// <summary>A stored message is another program's.</summary>
    Foreign,

    /// <summary>It could not be read or handled, and has no dead letter.</summary>
    GivenUp,

    /// <summary>An Orleans stream did not accept it.</summary>
    StreamFailed,

    /// <summary>The silo that published it to the cluster ended, and the next one had no copy.</summary>
    Takeover,

    /// <summary>The application ended the subscription before the handler was done.</summary>
    Unsubscribed,
}
