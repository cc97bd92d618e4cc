namespace Chirps.Benchmarks.Clusters;

/// <summary>Returns a number, or the length of its argument.</summary>
public interface IEchoGrain : IGrainWithIntegerKey
{
    ValueTask<int> Say(int number);

    Task<int> Take(byte[] bytes);
}

public sealed class EchoGrain : Grain, IEchoGrain
{
    public ValueTask<int> Say(int number) => new(number);

    public Task<int> Take(byte[] bytes) => Task.FromResult(bytes.Length);
}
