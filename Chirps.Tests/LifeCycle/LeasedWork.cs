using System.Threading.Channels;
using Chirps.Tests.Node;

namespace Chirps.Tests.LifeCycle;

/// <summary>The application's code as a leader, shard or job. Each run lasts until the test ends it, even if its token is canceled.</summary>
public sealed class LeasedWork(LeasedRuns runs) : IMeshLeader, IMeshShard, IMeshJob, IDisposable
{
    public bool IsDisposed { get; private set; }

    public Task RunAsync(Lease lease, CancellationToken cancellationToken) => runs.Add(new LeasedRun(this, lease, Attempt: 1, cancellationToken));

    public Task RunAsync(int shard, Lease lease, CancellationToken cancellationToken) => RunAsync(lease, cancellationToken);

    public Task RunAsync(ScheduledRun run, CancellationToken cancellationToken) => runs.Add(new LeasedRun(this, run.Lease, run.Attempt, cancellationToken));

    public void Dispose() => IsDisposed = true;
}

public sealed record LeasedRun(LeasedWork Instance, Lease Lease, int Attempt, CancellationToken Token)
{
    public TaskCompletionSource End { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task CanceledAsync() => MeshFixture.Eventually("the run is canceled", () => Token.IsCancellationRequested);

    public async Task EndWhenCanceledAsync()
    {
        await CanceledAsync();
        End.SetCanceled(Token);
    }
}

/// <summary>The runs of one application.</summary>
public sealed class LeasedRuns
{
    private readonly Channel<LeasedRun> _begun = Channel.CreateUnbounded<LeasedRun>();

    /// <summary>The task of the method to which a delegate was passed.</summary>
    public Task Call { get; set; } = Task.CompletedTask;

    public int Unread => _begun.Reader.Count;

    public Task Add(LeasedRun run)
    {
        _begun.Writer.TryWrite(run);
        return run.End.Task;
    }

    public Task<LeasedRun> NextAsync() => _begun.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
}
