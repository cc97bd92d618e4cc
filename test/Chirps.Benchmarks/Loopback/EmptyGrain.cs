using Orleans.Concurrency;

namespace Chirps.Benchmarks.Loopback;

/// <summary>A grain that does nothing, to measure the cost of a call through Orleans.</summary>
public interface IEmptyGrain : IGrainWithStringKey
{
    [AlwaysInterleave]
    Task<int> Answer();
}

[StatelessWorker, Reentrant]
public sealed class EmptyGrain : Grain, IEmptyGrain
{
    public Task<int> Answer() => Task.FromResult(1);
}
