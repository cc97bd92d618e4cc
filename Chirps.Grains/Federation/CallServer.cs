using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Grains.OrleansInternals;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ObjectPool;
using Orleans.Metadata;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.TypeSystem;

namespace Chirps.Grains.Federation;

/// <summary>Executes calls from other clusters while the silo is active.</summary>
internal sealed class CallServer(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>How long a stopping silo waits for running calls.</summary>
    private static readonly TimeSpan _stopTime = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<(MemberId Node, ulong Number), CancellationTokenSource> _cancellable = new();
    private readonly ConcurrentDictionary<(string Cluster, MemberId Node), Dictionary<string, object>> _callers = new();
    private readonly ObjectPool<ServedCall> _calls = new DefaultObjectPool<ServedCall>(new DefaultPooledObjectPolicy<ServedCall>(), 1024);
    private Task _announcing = Task.CompletedTask;

    // Set when the silo starts, because most of these services need the node.
    private CallLinks _links = null!;
    private CallSerializer _serializer = null!;
    private CallMetrics _metrics = null!;
    private ClusterDirectory _directory = null!;
    private OpenInterfaces _open = null!;
    private Utf8Map<ServedMethod> _methods = null!;
    private IGrainFactory _grains = null!;
    private SendRequest _send = null!;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe<CallServer>(ServiceLifecycleStage.Active, StartAsync, StopAsync);

    /// <inheritdoc cref="MeshNodeService.Dispose" />
    public void Dispose() => _stopping.Cancel();

    /// <summary>Handles a frame from a caller. Returns when the request has been sent to the grain, without waiting for the result.</summary>
    /// <param name="from">The caller's node.</param>
    /// <param name="cluster">The caller's cluster.</param>
    /// <param name="frame">The frame.</param>
    /// <param name="context">The <see cref="RequestContext"/> that the previous call of the same message has set. It is not set again if this call has the same one.</param>
    public void Take(MemberId from, string cluster, in CallFrame frame, ref Dictionary<string, object>? context)
    {
        if (frame.Kind == CallFrameKind.Cancel && _cancellable.TryGetValue((from, frame.Number), out var running))
        {
            running.CancelGuarded(services.GetRequiredService<INodeContext>().Log);
        }
        else if (frame.Kind == CallFrameKind.Call)
        {
            var call = _calls.Get();
            call.Begin(this, from, frame.Number, frame.Body.Length);
            try
            {
                Execute(call, cluster, frame.Body, ref context);
            }
            catch (Exception exception)
            {
                Refuse(call, ClusterCallFailure.NotUnderstood, $"The arguments cannot be deserialized: {exception.Readable().Message}");
            }
        }
    }

    private Task StartAsync(CancellationToken cancellationToken)
    {
        var interfaces = services.GetRequiredService<GrainInterfaceTypeResolver>();
        var types = services.GetRequiredService<TypeConverter>();
        _send = OrleansRequests.SenderOf(services);
        _grains = services.GetRequiredService<IGrainFactory>();
        _directory = services.GetRequiredService<ClusterDirectory>();
        _serializer = services.GetRequiredService<CallSerializer>();
        _metrics = services.GetRequiredService<CallMetrics>();
        _open = ActivatorUtilities.CreateInstance<OpenInterfaces>(services);
        _methods = new(name => ServedMethod.Find(name, _serializer, types, interfaces));
        _links = services.GetRequiredService<CallLinks>();
        _ = services.GetRequiredService<ForeignCalls>(); // receives the results when grains call references that they got as arguments
        _links.Server = this;
        _announcing = Task.Run(() => ActivatorUtilities.CreateInstance<ClusterAnnouncer>(services, _open).RunAsync(_stopping.Token), CancellationToken.None);
        return Task.CompletedTask;
    }

    /// <summary>Refuses new calls and waits for the running ones.</summary>
    private async Task StopAsync(CancellationToken cancellationToken)
    {
        _links.Server = null;
        await _stopping.CancelAsync();
        await _announcing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        for (var end = Environment.TickCount64 + _stopTime.TotalMilliseconds; _links.Running > 0 && Environment.TickCount64 < end && !cancellationToken.IsCancellationRequested;)
        {
            await Task.Delay(10, CancellationToken.None);
        }
    }

    private void Execute(ServedCall call, string cluster, ReadOnlySpan<byte> bytes, ref Dictionary<string, object>? current)
    {
        if (!CallBody.TryRead(bytes, out var body) || _methods.Find(body.Method) is not { } method || (method.BeginsEnumeration ? _methods.Find(body.Enumerated) : method) is not { } called)
        {
            Refuse(call, ClusterCallFailure.NotUnderstood, $"Cluster '{_directory.Self}' does not have this method. It may run another version of the program.");
            return;
        }

        var grain = _open.Find(body.GrainType);
        if (!_open.Allows(grain, called, cluster))
        {
            Refuse(call, ClusterCallFailure.NotOpen, $"Cluster '{_directory.Self}' has not opened {called} to cluster '{cluster}'.");
            return;
        }

        var request = (IRequest)_serializer.Read(body.Arguments, method.Codec, cluster);
        if ((request.IsCancellable || method.BeginsEnumeration) && !TryPrepare(call, request, called))
        {
            Refuse(call, ClusterCallFailure.NotUnderstood, "The call starts a different async enumerable than it declares.");
            return;
        }

        var caller = CallerOf(cluster, call.From);
        var context = caller;
        if (!body.Context.IsEmpty)
        {
            context = _serializer.Read<Dictionary<string, object>>(body.Context, cluster);
            context[ClusterCaller.Key] = caller[ClusterCaller.Key];
        }

        if (!ReferenceEquals(current, context))
        {
            RequestContextExtensions.Import(context);
            current = context;
        }

        var target = (GrainReference)_grains.GetGrain(GrainId.Create(grain.Type, new IdSpan(body.Key.ToArray())), method.InterfaceType);
        var from = call.From; // the pooled object is reused as soon as this call has ended
        _send(target, request, call, request.Options);
        if (body.WantsLocation && !grain.Type.IsClient())
        {
            _ = SendLocationAsync(from, target, body.GrainType.ToArray());
        }
    }

    /// <summary>Replaces the request's cancellation token with one that the caller can cancel, and checks which async enumerable it starts.</summary>
    /// <returns><see langword="false"/> if the request starts another async enumerable than the authorized one.</returns>
    private bool TryPrepare(ServedCall call, IRequest request, ServedMethod called)
    {
        for (var index = 0; index < request.GetArgumentCount(); index++)
        {
            switch (request.GetArgument(index))
            {
                case CancellationToken:
                    call.Cancel ??= _cancellable[(call.From, call.Number)] = new CancellationTokenSource();
                    request.SetArgument(index, call.Cancel.Token);
                    break;
                case IRequest begun when begun.GetType() != called.Request:
                    return false;
            }
        }

        return true;
    }

    private Dictionary<string, object> CallerOf(string cluster, MemberId node)
    {
        if (_callers.TryGetValue((cluster, node), out var known))
        {
            return known;
        }

        _callers.RemoveForgotten(_links.Node.Membership, static key => key.Node);
        return _callers.GetOrAdd((cluster, node), static key => new() { [ClusterCaller.Key] = $"{key.Cluster}/{key.Node}" });
    }

    private async Task SendLocationAsync(MemberId caller, GrainReference target, byte[] grainType)
    {
        try
        {
            // A grain without a single activation, such as a stateless worker, can just as well be called on this node.
            var silo = await _grains.GetGrain<IManagementGrain>(0).GetActivationAddress(target);
            using var place = new PooledBytes();
            GrainLocationCache.Write(place, (silo is null ? null : _directory.NodeOf(silo)) ?? _links.Node.Self, grainType, target.GrainId.Key.AsSpan());
            _links.SendLocation(caller, place.Written.Span);
        }
        catch (Exception)
        {
            // Only an optimization: without the place, this silo forwards the calls.
        }
    }

    private void Refuse(ServedCall call, ClusterCallFailure failure, string text)
    {
        _metrics.Served(failure == ClusterCallFailure.NotOpen ? ServedCallResult.NotOpen : ServedCallResult.NotUnderstood);
        var output = CallSerializer.Rent();
        new CallRefusal(failure, text).Write(output);
        Finish(call, CallFrameKind.Refused, output);
    }

    private void Finish(ServedCall call, Response response)
    {
        _metrics.Served(ServedCallResult.Executed);
        var output = CallSerializer.Rent();
        var exception = response.Exception;
        if (exception is null)
        {
            try
            {
                if (response.Result is { } result)
                {
                    _serializer.Write<object>(output, result);
                }

                exception = output.Written.Length <= _links.FrameBytesMax ? null : new ClusterCallException(
                    $"The grain executed the call, but its result of {output.Written.Length} bytes exceeds Orleans' MaxMessageBodySize.",
                    ClusterCallFailure.TooLarge,
                    _directory.Self,
                    mayHaveBeenExecuted: true);
            }
            catch (Exception failure)
            {
                exception = failure;
            }
        }

        if (exception is not null)
        {
            output.Clear();
            WriteError(output, exception);
        }

        Finish(call, exception is null ? CallFrameKind.Result : CallFrameKind.Error, output);
    }

    private void WriteError(PooledBytes output, Exception exception)
    {
        CallError.Begin(output, exception);
        using var bytes = new PooledBytes();
        try
        {
            if (UnserializableExceptionCodec.OriginalOf(exception) is not null || _serializer.CodecOf(exception.GetType()) is UnserializableExceptionCodec)
            {
                return; // the caller reports type name and message, whichever silo has the grain
            }

            _serializer.Write(bytes, exception);
            bytes.Written.Span.CopyTo(output.GetSpan(bytes.Written.Length));
            output.Advance(bytes.Written.Length);
        }
        catch (Exception)
        {
            // The exception cannot be serialized. The caller still gets its type name and message.
        }
    }

    private void Finish(ServedCall call, CallFrameKind kind, PooledBytes output)
    {
        if (call.Cancel is { } cancel)
        {
            _ = _cancellable.TryRemove((call.From, call.Number), out _);
            cancel.DisposeUnlessCanceled();
        }

        _links.SendResult(call.From, kind, call.Number, output.Written.Span, call.Bytes);
        CallSerializer.Return(output);
        call.Cancel = null;
        _calls.Return(call);
    }

    /// <summary>A call that a grain is executing. Orleans completes it exactly once. Pooled.</summary>
    private sealed class ServedCall : IResponseCompletionSource
    {
        private CallServer _server = null!;

        public MemberId From { get; private set; }

        public ulong Number { get; private set; }

        public int Bytes { get; private set; }

        public CancellationTokenSource? Cancel { get; set; }

        public void Begin(CallServer server, MemberId from, ulong number, int bytes) => (_server, From, Number, Bytes) = (server, from, number, bytes);

        public void Complete(Response value) => _server.Finish(this, value);

        public void Complete() => _server.Finish(this, Response.Completed);
    }
}
