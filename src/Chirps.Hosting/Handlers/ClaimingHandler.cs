namespace Chirps.Hosting;

/// <summary>A handler that claims its work, such as partitions or a lease, instead of being sent it. It claims only between its start and the beginning of the stop.</summary>
/// <param name="run">
/// Claims and works. With its first token it claims nothing more and lets running work finish; with the second one it cancels that work.
/// An exception that it throws instead of returning a task fails the start.
/// </param>
internal sealed class ClaimingHandler(Func<CancellationToken, CancellationToken, Task> run) : IHandler
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _canceled = new();

    public Task Ended { get; private set; } = Task.CompletedTask;

    public void Start() => Ended = run(_stopping.Token, _canceled.Token);

    public void BeginStop() => _stopping.CancelGuarded();

    public Task DrainAsync(CancellationToken cancellationToken) => Ended.WaitAsync(cancellationToken);

    public void Dispose()
    {
        _canceled.CancelGuarded();
        BeginStop();
    }

    public ValueTask DisposeAsync()
    {
        BeginStop();
        return new ValueTask(Ended);
    }
}
