using System.Reflection;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Chirps.Grains.Federation;

/// <summary>Passes a call through the caller's outgoing filters, as Orleans does within a cluster, and then makes it.</summary>
internal sealed class FilteredCall<T>(ForeignGrains grains, IOutgoingGrainCallFilter[] filters, IGrainContext? source, GrainReference reference, IInvokable request, InvokeMethodOptions options)
    : IOutgoingGrainCallContext
{
    private int _stage;

    public IInvokable Request => request;

    public object Grain => reference;

    public GrainId? SourceId => source?.GrainId;

    public IGrainContext? SourceContext => source;

    public GrainId TargetId => reference.GrainId;

    public GrainInterfaceType InterfaceType => reference.InterfaceType;

    public string InterfaceName => request.GetInterfaceName();

    public string MethodName => request.GetMethodName();

    public MethodInfo InterfaceMethod => request.GetMethod();

    public object? Result
    {
        get => Response!.GetResult<T>();
        set => Response = Response.FromResult((T)value!);
    }

    public Response? Response { get; set; }

    public async Task Invoke()
    {
        if (_stage == filters.Length)
        {
            Response = Response.FromResult(await grains.Start<T>(reference, request, options));
            return;
        }

        var filter = filters[_stage++];
        try
        {
            await filter.Invoke(this);
            if (Response is null)
            {
                throw new InvalidOperationException($"The filter {filter.GetType()} neither continued the call nor set a result.");
            }
        }
        finally
        {
            _stage--; // a filter may invoke the rest of the chain again, for example to retry
        }
    }

    public async Task<T> RunAsync()
    {
        await Invoke();
        return Response!.GetResult<T>();
    }
}
