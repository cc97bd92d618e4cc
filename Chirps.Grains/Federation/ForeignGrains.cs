using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Chirps.Grains.Federation;

/// <summary>Sends the calls on references to grains of one type in another cluster. Replaces Orleans' reference runtime for them.</summary>
internal sealed class ForeignGrains(ForeignCalls calls, ForeignGrainType type) : IGrainReferenceRuntime
{
    public string Cluster => type.Cluster;

    /// <summary>The name of the type in that cluster, in UTF-8.</summary>
    public byte[] RemoteType { get; } = type.RemoteType.AsSpan().ToArray();

    public ValueTask<T> InvokeMethodAsync<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options)
        => calls.HasFilters ? calls.FilterAsync<T>(this, reference, request, options) : Start<T>(reference, request, options);

    public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        if ((options & InvokeMethodOptions.OneWay) != 0)
        {
            InvokeMethod(reference, request, options);
            return default;
        }

        if (calls.HasFilters)
        {
            return new ValueTask(calls.FilterAsync<object?>(this, reference, request, options).AsTask());
        }

        try
        {
            return calls.Call<object?>(this, reference.GrainId, request, options).VoidTask;
        }
        catch (Exception exception)
        {
            return ValueTask.FromException(exception);
        }
    }

    /// <summary>Makes a one-way call. As within a cluster, the caller does not learn whether it arrives.</summary>
    public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options) => InvokeMethodAsync<object?>(reference, request, options).AsTask().Ignore();

    public object Cast(IAddressable grain, Type interfaceType) => calls.Cast((GrainReference)grain, interfaceType);

    /// <summary>Makes a call that has passed all filters.</summary>
    public ValueTask<T> Start<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        try
        {
            return calls.Call<T>(this, reference.GrainId, request, options).Task;
        }
        catch (Exception exception)
        {
            return ValueTask.FromException<T>(exception);
        }
    }

    /// <summary>Deserializes a result.</summary>
    /// <exception cref="ClusterCallException">This cluster cannot deserialize the result, for example because it does not have its type.</exception>
    public object? Read(PendingCall call, ReadOnlySpan<byte> result)
    {
        try
        {
            return calls.Serializer.Read<object?>(result, Cluster);
        }
        catch (Exception exception)
        {
            throw new ClusterCallException(
                $"{call.Name} was executed, but this cluster cannot deserialize the result from cluster '{Cluster}': {exception.Message}",
                ClusterCallFailure.ResultNotUnderstood,
                Cluster,
                mayHaveBeenExecuted: true,
                exception);
        }
    }
}
