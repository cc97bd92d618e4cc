using Orleans.Placement;

namespace Chirps.Benchmarks.Halves;

/// <summary>One of the grains that all silos call.</summary>
public interface ICalledGrain : IGrainWithIntegerKey
{
    Task<int> Count();
}

/// <summary>Spread over all silos.</summary>
[RandomPlacement]
public sealed class CalledGrain : Grain, ICalledGrain
{
    private int _value;

    public Task<int> Count() => Task.FromResult(++_value);
}
