using Chirps.Grains.DurableStream;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Serialization;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

public sealed class DurableCallTests
{
    private static readonly StreamId _stream = ChirpsStreams.Durable("orders");

    [Fact]
    public void A_failed_message_is_retried_alone()
    {
        var call = Call(5);

        Assert.Equal([0, 1, 2], Attempt(call, failsAt: 2));

        Assert.Equal([2], Attempt(call));
        Assert.Equal((3, Behind(2)), (call.End, call.Token));
    }

    [Fact]
    public void A_failed_batch_is_retried_message_by_message()
    {
        var call = Call(3);
        _ = call.ImportRequestContext();
        Assert.Equal(3, call.GetEvents<DurableEntry>().ToList().Count);

        Assert.Equal([0], Attempt(call));

        Assert.Equal((1, Behind(0)), (call.End, call.Token));
    }

    [Fact]
    public void A_filter_is_applied_to_each_message()
    {
        var call = Call(3);

        Assert.Equal(0, DurableObserver.Number((DurableEntry)Assert.Single(call.GetEvents<object>()).Item1));

        Assert.Equal([0], Attempt(call));
        Assert.Equal(1, call.End);
    }

    [Fact]
    public void One_message_goes_to_another_process_and_both_sides_agree_on_what_comes_next()
    {
        using var services = new ServiceCollection().AddSerializer(static serializer => serializer.AddAssembly(typeof(DurableBatch).Assembly)).BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        var call = Call(3);
        _ = call.ImportRequestContext();

        var arrived = serializer.Deserialize<IBatchContainer>(serializer.SerializeToArray<IBatchContainer>(call))!;

        Assert.Equal([0], Attempt(arrived));
        Assert.Equal((1, Behind(0)), (call.End, call.Token));
        Assert.Equal(call.Token, arrived.SequenceToken);
    }

    private static DurableCall Call(int messages)
        => new(
            _stream,
            [.. Enumerable.Range(0, messages).Select(static number => new DurableMessage(DurableCluster.Entry(number), At(number), new(0, 0, default, default, [], [])))],
            0,
            messages,
            static () => false)
        {
            Clock = new FakeTimeProvider(),
        };

    private static DurableToken At(int number) => DurableToken.Delivered(0, (ulong)number, [(ulong)number + 1], "a");

    private static DurableToken Behind(int number) => At(number).Behind();

    /// <summary>Delivers a batch as Orleans does.</summary>
    /// <returns>The numbers that the handler received.</returns>
    private static List<int> Attempt(IBatchContainer call, int? failsAt = null)
    {
        var heard = new List<int>();
        _ = call.ImportRequestContext();
        foreach (var (entry, _) in call.GetEvents<DurableEntry>())
        {
            heard.Add(DurableObserver.Number(entry));
            if (heard[^1] == failsAt)
            {
                break;
            }
        }

        return heard;
    }
}
