using Orleans.Storage;

namespace Chirps.Grains.EventStream;

/// <summary>Stands for a provider's <c>PubSubStore</c> while its log alone has the subscriptions. <see cref="SubscriptionCalls"/> answers in place of Orleans' state.</summary>
internal sealed class NoStorage : IGrainStorage
{
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        grainState.State ??= Activator.CreateInstance<T>();
        return Task.CompletedTask;
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Task.CompletedTask;

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Task.CompletedTask;
}
