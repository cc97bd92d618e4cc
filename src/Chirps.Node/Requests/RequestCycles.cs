using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Requests;

/// <summary>
/// Ends cycles of responders that wait for each other. While all handlers of a responder wait for answers and requests queue behind them, it asks the awaited nodes what they wait for.
/// Thread-safe.
/// </summary>
internal sealed partial class RequestCycles
{
    private const string Topic = "chirps.waits";

    /// <summary>Further requests are not watched, so their cycles last until a deadline.</summary>
    private const int WatchedMax = 4096;

    /// <summary>A request counts after one to two periods. A handler that does not await it has usually returned by then.</summary>
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentQueue<Nested> _sent = new();
    private readonly ChangeSignal _added = new();
    private readonly MeshNode _node;
    private readonly NodeRequests _requests;
    private readonly OpenRequests _open;
    private volatile Nested[] _watched = [];
    private int _sentCount;
    private bool _isStarted;

    public RequestCycles(MeshNode node, NodeRequests requests, OpenRequests open)
    {
        (_node, _requests, _open) = (node, requests, open);
        requests.Respond(Topic, TakeQuestion, isAnnounced: false);
    }

    private string Self => _node.Membership.Self.Id.ToString();

    /// <summary>Watches a request that a handler has sent.</summary>
    public void Add(InboundRequest handling, MemberId target, string topic, ulong number)
    {
        _sent.Enqueue(new Nested(handling, target, topic, number));
        var count = Interlocked.Increment(ref _sentCount);
        if (count > WatchedMax)
        {
            TakeOldest();
        }

        _added.Raise();
        if (!Interlocked.Exchange(ref _isStarted, true))
        {
            using var outsideOfHandler = ExecutionContext.SuppressFlow();
            _ = Task.Run(() => LoopGuard.RunAsync("Looking for cycles of requests", WatchAsync, _node.Log, TimeProvider.System, _node.Ended));
        }
    }

    private bool TakeQuestion(InboundRequest request)
    {
        _ = Task.Run(() => request.Answer(RequestKind.Answer, JsonSerializer.SerializeToUtf8Bytes(OwnWaits(), WaitJson.Default.HandlerWaitArray)));
        return true;
    }

    private Nested? TakeOldest()
    {
        if (!_sent.TryDequeue(out var oldest))
        {
            return null;
        }

        Interlocked.Decrement(ref _sentCount);
        return oldest;
    }

    private bool IsOpen(Nested one) => one.Handling.Concurrency > 0 && _requests.IsPending(one.Number, one.Target);

    private HandlerWait[] OwnWaits() => [.. _watched.Where(IsOpen).Select(one => one.ToWait(Self))];

    private async Task WatchAsync(CancellationToken stopping)
    {
        while (true)
        {
            var added = _added.Next;
            if (_watched.Length == 0 && _sent.IsEmpty)
            {
                await added.WaitAsync(stopping).ConfigureAwait(false);
            }

            List<Nested> watched = [.. _watched];
            for (var left = _sent.Count; left > 0 && TakeOldest() is { } one; left--)
            {
                watched.Add(one);
            }

            await Task.Delay(_period, stopping).ConfigureAwait(false);
            _watched = [.. watched.Where(IsOpen).Take(WatchedMax)];
            var blocked = WaitGraph.FullResponders(OwnWaits()).Where(full => _open.CountOf(full.Waiter.Topic) > full.Concurrency);
            await Task.WhenAll(blocked.Select(full => CheckAsync(full.Waiter, stopping))).ConfigureAwait(false);
        }
    }

    private async Task CheckAsync(ResponderName responder, CancellationToken stopping)
    {
        var waits = await CollectAsync(responder, stopping).ConfigureAwait(false);
        if (new WaitGraph(waits).VictimsAt(responder) is [])
        {
            return;
        }

        // The nodes have answered at different times. The waits that they report twice have all existed at one moment.
        var graph = new WaitGraph(waits.Intersect(await CollectAsync(responder, stopping).ConfigureAwait(false)));
        var cycle = string.Join(", ", graph.CycleOf(responder));
        foreach (var victim in graph.VictimsAt(responder))
        {
            if (MemberId.TryParse(victim.Node, out var from) && _open.Abandon(from, victim.Number))
            {
                LogCycle(_node.Log, responder.Topic, victim.Node, cycle);
                _requests.FailInCycle(from, victim.Number, responder.Topic, cycle);
            }
        }
    }

    /// <summary>Returns the waits of a responder, and of all that it waits for.</summary>
    private async Task<List<HandlerWait>> CollectAsync(ResponderName start, CancellationToken stopping)
    {
        var (waits, seen) = (new List<HandlerWait>(), new HashSet<ResponderName> { start });
        for (ResponderName[] next = [start]; next.Length > 0 && waits.Count < 4 * WatchedMax;)
        {
            var answers = await Task.WhenAll(next.Select(static one => one.Node).Distinct().Select(node => WaitsOfAsync(node, stopping))).ConfigureAwait(false);
            var found = answers.SelectMany(static all => all).Where(wait => next.Contains(wait.Waiter)).ToArray();
            waits.AddRange(found);
            next = [.. found.Select(static wait => wait.Target).Where(seen.Add)];
        }

        return waits;
    }

    /// <summary>A node that does not tell, such as one of 0.5, counts as waiting for nothing.</summary>
    private async Task<HandlerWait[]> WaitsOfAsync(string node, CancellationToken stopping)
    {
        if (node == Self)
        {
            return OwnWaits();
        }

        if (!MemberId.TryParse(node, out var member))
        {
            return [];
        }

        using var answer = await _requests.AskAsync(member, Topic, default, _answerTimeout, stopping).ConfigureAwait(false);
        try
        {
            var waits = answer.Outcome == RequestOutcome.Answered ? JsonSerializer.Deserialize(answer.Body.Span, WaitJson.Default.HandlerWaitArray) : null;
            return [.. (waits ?? []).Where(wait => wait.Waiter.Node == node && wait.Sent.Node == node).Take(WatchedMax)];
        }
        catch (JsonException)
        {
            return [];
        }
    }

    [LoggerMessage(2115, LogLevel.Warning, "Failed a request of topic {Topic} from {Sender}, because these responders wait for each other: {Cycle}")]
    private static partial void LogCycle(ILogger logger, string topic, string sender, string cycle);

    private readonly record struct Nested(InboundRequest Handling, MemberId Target, string Topic, ulong Number)
    {
        private readonly int _concurrency = Handling.Concurrency;

        public HandlerWait ToWait(string self)
            => new(new(self, Handling.Topic), _concurrency, new(Handling.Key.From.ToString(), Handling.Key.Correlation), new(Target.ToString(), Topic), new(self, Number));
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(HandlerWait[]))]
    private sealed partial class WaitJson : JsonSerializerContext;
}
