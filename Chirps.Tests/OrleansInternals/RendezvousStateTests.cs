using System.Reflection;
using Chirps.Grains.OrleansInternals;
using Orleans.Streams;

namespace Chirps.Tests.OrleansInternals;

/// <summary>Reading Orleans' own state of a stream's subscribers.</summary>
public sealed class RendezvousStateTests
{
    private static readonly SiloAddress _dead = SiloAddress.New(System.Net.IPAddress.Loopback, 1, 7);
    private static readonly SiloAddress _alive = SiloAddress.New(System.Net.IPAddress.Loopback, 2, 7);

    private readonly object _state = Make("PubSubGrainState");

    [Fact]
    public void Producers_on_given_silos_can_be_removed()
    {
        AddSource(_dead);
        AddSource(_alive);

        RendezvousState.RemoveSources(_state, [_dead]);

        Assert.Equal(
            [_alive],
            Sources().Select(static source => SystemTargetGrainId.TryParse((GrainId)source.GetType().GetField("Producer")!.GetValue(source)!, out var id) ? id.GetSiloAddress() : null));
        Assert.Equal(0, RendezvousState.Consumers(_state));
    }

    [Fact]
    public void A_record_with_an_unknown_format_is_a_clear_error()
        => Assert.Contains(
            "this version of Orleans lacks or has changed",
            Assert.Throws<NotSupportedException>(static () => RendezvousState.Consumers("something else")).Message,
            StringComparison.Ordinal);

    private void AddSource(SiloAddress silo)
    {
        var source = Make("PubSubPublisherState", new QualifiedStreamId("chirps", StreamId.Create("a", "b")), SystemTargetGrainId.Create(SystemTargetGrainId.CreateGrainType("agent"), silo).GrainId);
        var sources = _state.GetType().GetProperty("Producers")!.GetValue(_state)!;
        _ = sources.GetType().GetMethod("Add")!.Invoke(sources, [source]);
    }

    private IEnumerable<object> Sources() => ((System.Collections.IEnumerable)_state.GetType().GetProperty("Producers")!.GetValue(_state)!).Cast<object>();

    private static object Make(string name, params object[] arguments) => Activator.CreateInstance(
        typeof(PubSubSubscriptionState).Assembly.GetType($"Orleans.Streams.{name}", throwOnError: true)!, BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic, null, arguments, null)!;
}
