namespace Chirps.Hosting;

/// <summary>Runs the application's code as a subscriber, responder, consumer, leader, shard or schedule. <see cref="HandlerLifeCycle"/> calls the steps.</summary>
/// <remarks>
/// <see cref="IAsyncDisposable.DisposeAsync"/> accepts no more work, and waits for the accepted work. <see cref="IDisposable.Dispose"/> cancels that too.
/// Every member but <see cref="Start"/> can be called repeatedly, from any thread, and without a start.
/// </remarks>
internal interface IHandler : IDisposable, IAsyncDisposable
{
    /// <summary>Completes when it was disposed of or stopped, and the application's code has returned.</summary>
    Task Ended { get; }

    /// <summary>How many messages it has accepted, if only its own node can add more; otherwise 0. Their senders do not wait for them, so the stop has to.</summary>
    long LocalMessages => 0;

    /// <summary>Lets the code run, and offers or claims work that another node could do.</summary>
    void Start();

    /// <summary>Stops offering and claiming work. Does not block.</summary>
    void BeginStop();

    /// <summary>Refuses what other nodes address to it, because its node is about to leave.</summary>
    void RefuseOtherNodes()
    {
    }

    /// <summary>Waits for the work that it has accepted so far. Called after <see cref="BeginStop"/>.</summary>
    Task DrainAsync(CancellationToken cancellationToken);

    /// <summary>Ends the handler at once because its host stops, and not at the wish of its owner.</summary>
    void Cancel() => Dispose();
}
