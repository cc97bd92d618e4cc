using Chirps.Channels.Groups;

namespace Chirps.Hosting;

/// <summary>Keeps a consumer in its group from its start until the stop begins.</summary>
internal sealed class ConsumerHandler(string channel, Func<GroupConsumer> join, Func<GroupConsumer, Task> leave) : IHandler, IMeshSubscription
{
    private readonly TaskCompletionSource<Task> _leaving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile GroupConsumer? _consumer;
    private bool _isLeaving;

    public string Topic => channel;

    public Task Ended => _leaving.Task.Unwrap();

    public void Start() => _consumer = join();

    public void BeginStop()
    {
        if (!Interlocked.Exchange(ref _isLeaving, true))
        {
            _leaving.SetResult(_consumer is { } consumer ? leave(consumer) : Task.CompletedTask);
        }
    }

    public Task DrainAsync(CancellationToken cancellationToken) => Ended.WaitAsync(cancellationToken);

    public void Dispose()
    {
        _consumer?.Cancel();
        BeginStop();
    }

    public ValueTask DisposeAsync()
    {
        BeginStop();
        var isRunning = _consumer is { Settings: var settings } ? GroupConsumer.FindCaller(settings.Channel, settings.Group) : null;
        return new ValueTask(isRunning is null ? Ended : OwnHandler.WaitUnlessAwaitedAsync(Ended, isRunning));
    }
}
