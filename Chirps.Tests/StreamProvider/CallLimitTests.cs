using Chirps.Grains.EventStream;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.StreamProvider;

public sealed class CallLimitTests
{
    private readonly CallLimit _limit = new(4, new FakeTimeProvider());

    [Fact]
    public void Calls_start_in_order_as_places_become_free()
    {
        var places = Enter("account", 7);

        places[4].Dispose(); // stops waiting
        places[0].Dispose();

        Assert.Equal([true, true, true, true, false, true, false], places.Select(static place => place.Granted.IsCompleted));
    }

    [Fact]
    public void A_class_with_a_backlog_leaves_other_classes_their_share()
    {
        var (busy, other) = (Enter("account", 100), Enter("invoice", 100));
        Assert.Equal((4, 1), (Granted(busy), Granted(other)));

        Array.ForEach(busy[..3], static place => place.Dispose());

        Assert.Equal((3 + 2, 2), (Granted(busy), Granted(other)));
    }

    private static int Granted(CallLimit.Place[] places) => places.Count(static place => place.Granted.IsCompleted);

    private CallLimit.Place[] Enter(string type, int count) => [.. Enumerable.Range(0, count).Select(key => _limit.Enter(GrainId.Create(type, $"{key}")))];
}
