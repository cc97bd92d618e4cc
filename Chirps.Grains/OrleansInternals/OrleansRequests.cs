using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Chirps.Grains.OrleansInternals;

/// <summary>Sends a request to a grain of this cluster.</summary>
internal delegate void SendRequest(GrainReference target, IInvokable request, IResponseCompletionSource? context, InvokeMethodOptions options);

/// <summary>
/// Sends requests without the outgoing call filters of this silo. Calls from other clusters have already passed the filters of their caller; further filters would start a new trace.
/// Orleans' interface for this is internal.
/// </summary>
internal static class OrleansRequests
{
    /// <summary>Returns Orleans' method that sends a request.</summary>
    /// <exception cref="NotSupportedException">This version of Orleans does not have the method.</exception>
    public static SendRequest SenderOf(IServiceProvider services)
    {
        var type = typeof(GrainInterfaceTypeToGrainTypeResolver).Assembly.GetType("Orleans.Runtime.IRuntimeClient");
        return type?.GetMethod("SendRequest") is { } method && Delegate.CreateDelegate(typeof(SendRequest), services.GetRequiredService(type), method, throwOnBindFailure: false) is SendRequest send
            ? send
            : throw new NotSupportedException("AddChirpsClusters does not support this version of Orleans: IRuntimeClient.SendRequest is missing or has other parameters.");
    }
}
