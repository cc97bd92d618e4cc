using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Chirps.Node.Requests;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Implements <see cref="IMesh"/> with the node of this host.</summary>
internal sealed partial class Mesh : IMesh, IAsyncDisposable
{
    private readonly MeshNode _node;
    private readonly MessageValues _values;
    private readonly HandlerFailures _failures;
    private readonly NodeRequests _requests;
    private readonly IggyBackendFactory _durable;
    private readonly ILogger _logger;
    private readonly MemberLists _members;
    private readonly HandlerLifeCycle _handlers;
    private readonly HandlerServices _handlerServices;
    private readonly UsageWarnings _usage;
    private readonly AmbientHeaders? _ambient;

    public Mesh(MeshNode node, StopPlan stop, MessageValues values, HandlerLifeCycle handlers, IggyBackendFactory durable, ILogger<Mesh> logger, AmbientHeaders? ambient = null)
    {
        _ambient = ambient;
        (_node, _values, _durable, _logger) = (node, values, durable, logger);
        (_members, _handlers) = (MemberLists.Of(node), handlers);
        _failures = new HandlerFailures(node, () => durable.Backend, logger);
        _handlerServices = new HandlerServices(node, values, _failures, handlers, new HandlerWatch(node, durable.Reading.Time, logger));
        _usage = new UsageWarnings(node.Subscribers, durable.Channels, logger);
        stop.Begun.Register(() => durable.Backend?.BeginStop());
        stop.Add(ShutdownPhase.FinishWork, limit => Task.WhenAll(handlers.EndAsync(limit), EndConsumersAsync(stop.WorkTimeLeft, limit)));
        _requests = ((INodeContext)node).Requests;
        ((INodeContext)node).OnLeaving(_ => BeginEndConsumers());
        node.Streams.Error = ErrorOf;
        AnswerReach();
        AnswerKeys();
        AnswerRevocations();
        durable.Backend?.Inquiry.Start();
        handlers.CreateClasses(this);
    }

    /// <summary>The node of this host.</summary>
    internal MeshNode Node => _node;

    internal UsageWarnings Usage => _usage;

    public MemberInfo Self => _node.SelfInfo();

    public IReadOnlyList<MemberInfo> Members => _members.All;

    public MeshStatus Status => _node.Status();

    public Task Joined => _node.Joined;

    public async Task<StateOutcome> SetStateAsync<T>(string key, T value, TimeSpan? timeToLive, CancellationToken cancellationToken)
    {
        using var encoded = _values.Write(key, value);
        return (await _node.SetStateAsync(key, encoded.Bytes, timeToLive, cancellationToken).ConfigureAwait(false)).ToOutcome();
    }

    public async Task<StateOutcome> DeleteStateAsync(string key, CancellationToken cancellationToken)
        => (await _node.DeleteStateAsync(key, afterGrace: false, cancellationToken).ConfigureAwait(false)).ToOutcome();

    public IReadOnlyList<StateItem> StateOf(NodeId node) => _node.StateOf(node.ToMemberId());

    public bool TryGetState<T>(NodeId node, string key, [MaybeNullWhen(false)] out T value)
    {
        value = default;
        if (_node.ClusterState.Of(node.ToMemberId())?.Find(key) is not { } entry)
        {
            return false;
        }

        try
        {
            value = _values.Read<T>(key, entry.Value);
            return true;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new FormatException($"The value of key '{key}' of {node} cannot be deserialized as {typeof(T).Name}: {exception.Message}", exception);
        }
    }

    public IAsyncEnumerable<StateEvent> WatchStateAsync(string prefix, CancellationToken cancellationToken) => WatchStateAsync(prefix, withCurrent: false, cancellationToken);

    public async IAsyncEnumerable<StateEvent> WatchStateAsync(string prefix, bool withCurrent, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var feed = _node.WatchState(prefix); // before the present values are read, so that no change is missed
        if (withCurrent)
        {
            var now = _node.WallClock.GetUtcNow();
            var items = _node.ClusterState.SelectMany(static state => state.ToItems().Select(item => (state.Owner, item)));
            foreach (var (owner, item) in items.Where(one => one.item.Key.StartsWith(prefix, StringComparison.Ordinal)))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return new StateEvent(0, StateEventKind.Set, owner.ToNodeId(), item.Key, item.Value, item.Version, now, MissedBefore: false) { Observer = _node.Membership.Self.Id.ToNodeId() };
            }
        }

        await foreach (var change in feed.Changes.ReadAllAsync(cancellationToken).ConfigureAwait(false))
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return change.ToEvent() with { Observer = _node.Membership.Self.Id.ToNodeId() };
        }
    }

    public IAsyncEnumerable<MembershipEvent> WatchMembershipAsync(CancellationToken cancellationToken) => WatchMembershipAsync(withCurrent: false, cancellationToken);

    public async IAsyncEnumerable<MembershipEvent> WatchMembershipAsync(bool withCurrent, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var feed = _node.WatchMembership(); // before the present members are read, so that no change is missed
        var known = 0ul;
        if (withCurrent)
        {
            var view = _node.Membership;
            known = view.Version;
            foreach (var member in view.Members.Where(static member => member.IsPresent))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return new MemberJoined(known, _node.InfoOf(member, view), view.Since(member)) { Observer = view.Self.Id.ToNodeId() };
            }
        }

        await foreach (var change in feed.Changes.ReadAllAsync(cancellationToken).ConfigureAwait(false))
        {
            if (change.Change.Version > known)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return change.ToEvent(_node) with { Observer = _node.Membership.Self.Id.ToNodeId() };
            }
        }
    }

    public Task JoinAsync(IReadOnlyList<string> seeds, CancellationToken cancellationToken) => _node.JoinAsync(seeds, cancellationToken);

    public Task LeaveAsync(CancellationToken cancellationToken) => cancellationToken.IsCancellationRequested ? Task.FromCanceled(cancellationToken) : _node.LeaveAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        _handlers.Dispose();
        _handlerServices.Watch.Dispose();
        await EndConsumersAsync(TimeSpan.Zero, new CancellationToken(canceled: true)).ConfigureAwait(false);
        if (((INodeContext)_node).Standing.IsStarting && !_node.IsStopped && _durable.Backend is { } backend)
        {
            // A host whose start has failed is disposed without a stop. It may have got the store meanwhile.
            await backend.HandOverAsync(CancellationToken.None).ConfigureAwait(false);
        }

        await _requests.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Refuses a handler that would never be called.</summary>
    private void ThrowIfStopped() => ObjectDisposedException.ThrowIf(_node.IsStopped, typeof(MeshNode));
}
