using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Diagnostics;

namespace Chirps.Tests.Federation;

/// <summary>Call filters and traces of calls between clusters.</summary>
[Trait("Group", "waits")]
public sealed class ClusterFilterTests
{
    [Fact]
    public async Task Each_filter_sees_a_call_once_and_the_trace_continues()
    {
        var seen = new Seen();
        await using var clusters = new ClusterPair
        {
            Configure = silo =>
            {
                silo.Services.AddSingleton(seen);
                silo.AddActivityPropagation().AddOutgoingGrainCallFilter<Leaving>().AddIncomingGrainCallFilter<Coming>();
            },
        };
        await clusters.StartPairAsync();
        var stopped = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == ActivitySources.ApplicationGrainActivitySourceName,
            Sample = static (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = stopped.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        using var caller = new Activity("caller").SetIdFormat(ActivityIdFormat.W3C).Start();
        Assert.Equal("set by the filter, and changed", await clusters.EuFromUs.GetGrain<IStall>("filtered").Context("filter"));

        Assert.Equal(["leaves to @eu:stall", "comes from us"], seen.Texts);
        await MeshFixture.Eventually("both sides are traced", () => stopped.Count(one => one.TraceId == caller.TraceId) == 2);
        var client = stopped.Single(one => one.TraceId == caller.TraceId && one.Kind == ActivityKind.Client);
        var server = stopped.Single(one => one.TraceId == caller.TraceId && one.Kind == ActivityKind.Server);
        Assert.Equal((caller.SpanId, client.SpanId), (client.ParentSpanId, server.ParentSpanId));
    }

    private sealed class Seen
    {
        public ConcurrentQueue<string> Texts { get; } = new();
    }

    private sealed class Leaving(Seen seen) : IOutgoingGrainCallFilter
    {
        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            if (context.MethodName == nameof(IStall.Context))
            {
                seen.Texts.Enqueue($"leaves to {context.TargetId.Type}");
                RequestContext.Set("filter", "set by the filter");
                await context.Invoke();
                context.Result += ", and changed";
                return;
            }

            await context.Invoke();
        }
    }

    private sealed class Coming(Seen seen) : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.MethodName == nameof(IStall.Context))
            {
                seen.Texts.Enqueue($"comes from {ClusterCaller.Current?.Cluster}");
            }

            return context.Invoke();
        }
    }
}
