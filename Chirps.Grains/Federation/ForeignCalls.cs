using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Requests;
using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.TypeSystem;

namespace Chirps.Grains.Federation;

/// <summary>Calls grains of other clusters. If a node fails, the call is sent to another one, provided that it certainly was not executed or its method is <c>[ReadOnly]</c>.</summary>
internal sealed class ForeignCalls : IDisposable
{
    /// <summary>The maximum number of waiting calls.</summary>
    public const int CallsMax = 1 << 17;

    /// <summary>How long after the start calls wait for a cluster that is not known yet. The key-values that announce it arrive after the members.</summary>
    private static readonly TimeSpan _startTime = TimeSpan.FromSeconds(2);

    /// <summary>The pause before a call is sent again to a cluster that was not ready.</summary>
    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(100);

    private readonly IServiceProvider _services;
    private readonly ClusterDirectory _directory;
    private readonly CallLinks _links;
    private readonly CallMetrics _metrics;
    private readonly DeepCopier _copier;
    private readonly TypeConverter _types;
    private readonly IOutgoingGrainCallFilter[] _filters;
    private readonly ConcurrentDictionary<Type, OutgoingMethod> _methods = new();
    private readonly RequestTable<PendingCall> _table;
    private readonly GrainLocationCache _locations = new();
    private readonly MembershipFeed _changes;
    private readonly long _started = Environment.TickCount64;

    public ForeignCalls(IServiceProvider services, ClusterDirectory directory, CallLinks links, CallSerializer serializer, CallMetrics metrics, DeepCopier copier, TypeConverter types)
    {
        (_services, _directory, _links, Serializer, _metrics, _copier, _types) = (services, directory, links, serializer, metrics, copier, types);
        _filters = [.. services.GetServices<IOutgoingGrainCallFilter>()];
        _table = new RequestTable<PendingCall>(CallsMax, EndLate, EndStopped, links.Node.Log);
        metrics.Observe(() => _table.Count, () => links.Running);
        links.Caller = this;
        _changes = links.Node.WatchMembership();
        _ = Task.Run(WatchNodesAsync);
    }

    public CallSerializer Serializer { get; }

    /// <summary>Whether the program has registered outgoing call filters.</summary>
    public bool HasFilters => _filters.Length > 0;

    public ValueTask<T> FilterAsync<T>(ForeignGrains grains, GrainReference reference, IInvokable request, InvokeMethodOptions options)
        => new(new FilteredCall<T>(grains, _filters, _services.GetService<IGrainContextAccessor>()?.GrainContext, reference, request, options).RunAsync());

    public object Cast(GrainReference reference, Type interfaceType) => reference.GetType().IsAssignableTo(interfaceType)
        ? reference
        : _services.GetRequiredService<IGrainFactory>().GetGrain(reference.GrainId, _services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(interfaceType));

    /// <summary>Starts a call.</summary>
    /// <exception cref="NotSupportedException">The method can only be called within a cluster.</exception>
    public PendingCall<T> Call<T>(ForeignGrains grains, GrainId target, IInvokable request, InvokeMethodOptions options)
    {
        var method = MethodOf(request);
        var enumerated = request is IRequest && request.GetInterfaceType() == typeof(IAsyncEnumerableGrainExtension) ? EnumeratedBy(request) : null;
        var stop = request.GetCancellationToken();
        stop.ThrowIfCancellationRequested();
        var isPlaceKnown = _locations.TryGet(target, out var place, out var wantsLocation);
        var body = CallSerializer.Rent();
        try
        {
            CallBody.Begin(body, wantsLocation, method.Name, enumerated is null ? default : enumerated.Name, grains.RemoteType, target.Key.AsSpan());
            WriteContext(body);
            Serializer.Write(body, method.Codec, request);

            var call = PendingCall<T>.Rent();
            call.Begin(grains, target, request, (options & InvokeMethodOptions.ReadOnly) != 0, request.GetDefaultResponseTimeout() ?? _links.ResponseTimeout);
            call.Node = isPlaceKnown ? place : default;
            call.Keep(body.Written.Span);
            if (stop.CanBeCanceled)
            {
                call.Registration = stop.UnsafeRegister(
                    static (state, token) =>
                    {
                        var (self, canceled) = ((ForeignCalls, PendingCall))state!;
                        self.Cancel(canceled.Number, token);
                    },
                    (this, (PendingCall)call));
            }

            Send(call, body.Written.Span);
            return call;
        }
        finally
        {
            CallSerializer.Return(body);
        }
    }

    /// <summary>Handles a frame from a called node. Can run on the transport's thread, so it must not block.</summary>
    public void Take(MemberId from, string cluster, in CallFrame frame)
    {
        if (frame.Kind == CallFrameKind.Location)
        {
            _locations.Take(cluster, frame.Body);
        }
        else if (frame.Kind is CallFrameKind.Result or CallFrameKind.Error or CallFrameKind.Refused && _table.Take(frame.Number, from) is { } call)
        {
            if (frame.Kind == CallFrameKind.Result)
            {
                _metrics.Ended(CallOutcome.Answered);
                call.SetResult(frame.Body);
            }
            else
            {
                GuardedWork.Queue(static one => one.Self.Fail(one.Call, one.Kind, one.Body), (Self: this, Call: call, frame.Kind, Body: frame.Body.ToArray()), _links.Node.Log);
            }
        }
    }

    /// <summary>Handles a call that was not delivered, or whose delivery is uncertain.</summary>
    public void NotDelivered(MemberId node, in CallFrame frame, in SendResult sent)
    {
        // If only the acknowledgment is late, the result may still arrive. The call then ends with its result, with the loss of the node, or at its timeout.
        if (!(sent.Outcome == Outcome.Unknown && sent.Reason == FailureReason.DeadlinePassed) && _table.Take(frame.Number, node) is { } call)
        {
            Repeat(call, node, sent.Outcome == Outcome.Rejected, sent.Reason, frame.Body);
        }
    }

    public void Dispose()
    {
        _changes.Dispose();
        _table.Dispose();
    }

    private OutgoingMethod MethodOf(IInvokable request)
    {
        if (!_methods.TryGetValue(request.GetType(), out var method))
        {
            method = _methods.GetOrAdd(request.GetType(), new OutgoingMethod(request, Serializer, _types));
        }

        return method.UnsupportedReason is null ? method : throw new NotSupportedException(method.UnsupportedReason);
    }

    /// <summary>Returns the method whose async enumerable a request starts.</summary>
    private OutgoingMethod? EnumeratedBy(IInvokable request)
    {
        for (var index = 0; index < request.GetArgumentCount(); index++)
        {
            if (request.GetArgument(index) is IRequest enumerated)
            {
                return MethodOf(enumerated);
            }
        }

        return null;
    }

    private void WriteContext(PooledBytes body)
    {
        if (RequestContextExtensions.Export(_copier) is not { Count: > 0 } values)
        {
            CallBody.WriteContext(body, default);
            return;
        }

        using var context = new PooledBytes();
        Serializer.Write(context, values);
        CallBody.WriteContext(body, context.Written.Span);
    }

    private void Send(PendingCall call, ReadOnlySpan<byte> body)
    {
        if (_directory.IsRefused)
        {
            var text = $"{call.Name} was not executed: this cluster cannot use its name '{_directory.Self}', because other nodes used it first. See log events 4130 and 4133.";
            End(call, call.Error(text, ClusterCallFailure.AmbiguousName, mayHaveBeenExecuted: false));
            return;
        }

        var cluster = _directory.Find(call.Grains.Cluster);
        if (cluster is null or { IsAmbiguous: true } or { Nodes.Length: 0 })
        {
            if (cluster is not { IsAmbiguous: true } && Environment.TickCount64 - _started < _startTime.TotalMilliseconds)
            {
                _ = SendLaterAsync(call, body.ToArray());
                return;
            }

            End(call, Unavailable(call, cluster));
            return;
        }

        var node = call.Tried is null && cluster.Has(call.Node) ? call.Node : _directory.Choose(call.Target, cluster.Nodes, call.Tried);
        if (node is not { } chosen)
        {
            if (call.IsRepeatable && Environment.TickCount64 + _retryPause.TotalMilliseconds < call.EndsAt)
            {
                call.Tried = null;
                _ = SendLaterAsync(call, body.ToArray());
                return;
            }

            End(call, call.Failure!);
            return;
        }

        // Read the token first: as soon as the call is in the table, it can end, and its pooled object can be reused.
        var stop = call.Request.GetCancellationToken();
        call.Node = chosen;
        var number = _table.Add(call, chosen, call.EndsAt, GenerationOf(chosen));
        if (number == 0)
        {
            var reason = _table.IsDisposed ? "this program is stopping" : $"{CallsMax} calls are already waiting for results";
            End(call, call.Error($"{call.Name} was not sent to cluster '{call.Grains.Cluster}': {reason}.", ClusterCallFailure.Unreachable, call.Failure?.MayHaveBeenExecuted == true));
        }
        else if (!_links.TrySendCall(chosen, CallFrameKind.Call, number, body, isAlone: _table.Count == 1))
        {
            if (_table.Take(number) is not null)
            {
                Repeat(call, chosen, isCertain: true, FailureReason.QueueFull, body);
            }
        }
        else if (stop.IsCancellationRequested)
        {
            Cancel(number, stop); // canceled between two attempts, when the call was not in the table
        }
    }

    private async Task SendLaterAsync(PendingCall call, byte[] body)
    {
        await Task.Delay(_retryPause).ConfigureAwait(false);
        try
        {
            Send(call, body);
        }
        catch (ObjectDisposedException exception)
        {
            End(call, exception); // the program is stopping
        }
    }

    /// <summary>Sends a call to another node if that is safe; otherwise ends it with an exception.</summary>
    /// <param name="call">The call.</param>
    /// <param name="node">The node that failed.</param>
    /// <param name="isCertain">Whether that node certainly did not execute the call.</param>
    /// <param name="reason">The reason for the failure.</param>
    /// <param name="body">The body of the call.</param>
    private void Repeat(PendingCall call, MemberId node, bool isCertain, FailureReason reason, ReadOnlySpan<byte> body)
    {
        var cluster = call.Grains.Cluster;
        var mayHaveBeenExecuted = !isCertain || call.Failure?.MayHaveBeenExecuted == true;
        if (reason == FailureReason.TooLarge)
        {
            End(call, call.Error($"{call.Name} was not executed: its arguments exceed Orleans' MaxMessageBodySize.", ClusterCallFailure.TooLarge, mayHaveBeenExecuted));
            return;
        }

        var (failure, effect) = mayHaveBeenExecuted ? (ClusterCallFailure.Lost, "may have been") : (ClusterCallFailure.Unreachable, "was not");
        call.Failure = call.Error($"{call.Name} failed at node {node} of cluster '{cluster}': {TextOf(reason)}. The call {effect} executed.", failure, mayHaveBeenExecuted);
        if (!isCertain && !call.IsRepeatable)
        {
            End(call, call.Failure);
            return;
        }

        (call.Tried ??= []).Add(node);
        _metrics.Repeated();
        Send(call, body);
    }

    /// <summary>Sends a refused call to the next node. During a rolling upgrade, only some silos have a new method, or have opened its interface.</summary>
    private void RepeatRefused(PendingCall call, CallRefusal refusal)
    {
        var failure = Enum.IsDefined(refusal.Failure) ? refusal.Failure : ClusterCallFailure.NotUnderstood;
        if (call.Failure is not { MayHaveBeenExecuted: true })
        {
            call.Failure = call.Error($"{call.Name} was not executed. {refusal.Text}", failure, mayHaveBeenExecuted: false);
        }

        var tried = call.Tried ??= [];
        tried.Add(call.Node);
        if (_directory.Find(call.Grains.Cluster)?.Nodes.All(tried.Contains) != false)
        {
            End(call, call.Failure);
            return;
        }

        _metrics.Repeated();
        Send(call, call.Copy.ToArray());
    }

    private static string TextOf(FailureReason reason) => reason switch
    {
        FailureReason.NoSubscriber => "the node does not accept calls at the moment",
        FailureReason.SubscriberFull or FailureReason.QueueFull => "too many calls are waiting for the node",
        FailureReason.NodeDead or FailureReason.PeerRestarted => "the node was lost",
        FailureReason.NotConnected => "the node cannot be reached",
        _ => reason.ToString(),
    };

    private void Fail(PendingCall call, CallFrameKind kind, byte[] body)
    {
        var cluster = call.Grains.Cluster;
        if (kind == CallFrameKind.Refused)
        {
            RepeatRefused(call, CallRefusal.Read(body));
            return;
        }

        var error = CallError.Read(body);
        if (error.IsSiloLost && call.IsRepeatable && Environment.TickCount64 + _retryPause.TotalMilliseconds < call.EndsAt)
        {
            // The cluster has lost the silo of the grain, and activates the grain on another one at the next call.
            _metrics.Repeated();
            _ = SendLaterAsync(call, call.Copy.ToArray());
            return;
        }

        _metrics.Ended(CallOutcome.Answered);
        Exception? exception = null;
        try
        {
            exception = error.Exception.IsEmpty ? null : Serializer.Read<Exception>(error.Exception, cluster);
        }
        catch (Exception)
        {
            // This program does not have the type of the exception.
        }

        var text = $"{call.Name} threw {error.Type}, which this cluster cannot deserialize: {error.Text}";
        call.SetException(exception ?? call.Error(text, ClusterCallFailure.ResultNotUnderstood, mayHaveBeenExecuted: true));
    }

    private void End(PendingCall call, Exception exception)
    {
        _metrics.Ended(exception is ClusterCallException { MayHaveBeenExecuted: false } ? CallOutcome.NotExecuted : CallOutcome.Unknown);
        call.SetException(exception);
    }

    private void Cancel(ulong number, CancellationToken token)
    {
        if (_table.Take(number) is { } call)
        {
            _metrics.Ended(CallOutcome.Canceled);
            SendCancel(call);
            call.SetException(new OperationCanceledException(token));
        }
    }

    /// <summary>Cancels the call at the called node, if the method takes a cancellation token.</summary>
    private void SendCancel(PendingCall call)
    {
        if (call.Request.IsCancellable)
        {
            _ = _links.TrySendCall(call.Node, CallFrameKind.Cancel, call.Number, default, isAlone: true);
        }
    }

    private void EndLate(PendingCall call)
    {
        SendCancel(call);
        var timeout = TimeSpan.FromMilliseconds(call.EndsAt - call.BeganAt);
        End(call, new TimeoutException($"{call.Name} did not return from cluster '{call.Grains.Cluster}' within {timeout}. The call may have been executed."));
    }

    private void EndStopped(PendingCall call)
        => End(call, call.Error($"This program stopped before {call.Name} returned. The call may have been executed.", ClusterCallFailure.Lost, mayHaveBeenExecuted: true));

    /// <summary>Ends or repeats the calls to nodes that were lost.</summary>
    private async Task WatchNodesAsync()
    {
        while (await _changes.Changes.WaitToReadAsync().ConfigureAwait(false))
        {
            while (_changes.Changes.TryRead(out _))
            {
                // Only the current membership matters, not each change.
            }

            // Copied, because the repeated call may end and return its buffer to the pool while the bytes are still in use.
            _table.TakeLost(_links.Node, call => Repeat(call, call.Node, isCertain: false, FailureReason.NodeDead, call.Copy.ToArray()));
        }
    }

    private ulong GenerationOf(MemberId node) => _links.Node.Membership.TryGet(node, out var member) ? member.Generation.Value : 0;

    private ClusterCallException Unavailable(PendingCall call, ForeignCluster? cluster)
    {
        var (name, mayHaveBeenExecuted) = (call.Grains.Cluster, call.Failure?.MayHaveBeenExecuted == true);
        var effect = mayHaveBeenExecuted ? "may have been executed at the first attempt, and was not repeated" : "was not executed";
        if (cluster is { IsAmbiguous: true })
        {
            var text = $"{call.Name} {effect}: two Orleans clusters are named '{name}', with nodes {string.Join(", ", cluster.Nodes)}. Give one of them another name.";
            return call.Error(text, ClusterCallFailure.AmbiguousName, mayHaveBeenExecuted);
        }

        if (cluster is null && !_directory.HasSeen(name))
        {
            var text = $"{call.Name} {effect}: the mesh has no cluster named '{name}'. Known clusters: {string.Join(", ", _directory.Known.Select(static one => one.Name).DefaultIfEmpty("none"))}.";
            return call.Error(text, ClusterCallFailure.UnknownCluster, mayHaveBeenExecuted);
        }

        return call.Failure ?? call.Error($"{call.Name} was not executed: no silo of cluster '{name}' is alive.", ClusterCallFailure.Unreachable, mayHaveBeenExecuted: false);
    }
}
