using Chirps.Grains.MeshStream;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

/// <summary>Delivery of events to a subscriber in another process, which does not report which event failed.</summary>
public sealed class MeshStreamCallTests : IDisposable
{
    private static readonly Guid _reader = Guid.NewGuid();
    private static readonly MeshStreamBatch _batch = new(ChirpsStreams.Messages("orders"), new EventSequenceTokenV2(7), ["0", "1", "2", "3"]);

    private readonly ServiceProvider _services = new ServiceCollection()
        .AddSerializer(static serializer => serializer.AddAssembly(typeof(MeshStreamBatch).Assembly).AddAssembly(typeof(MeshStreamCall).Assembly)).BuildServiceProvider();

    public void Dispose() => _services.Dispose();

    [Fact]
    public void Events_handled_before_a_failure_are_not_repeated()
    {
        var call = Call(0, 4);
        Assert.Equal(["0", "1", "2"], Attempt(call, failsAt: "2"));

        Assert.Empty(Attempt(call)); // the first event, alone
        Assert.Equal(1, call.End);
        Assert.Empty(Attempt(Call(1, 2)));
        Assert.Equal(["2"], Attempt(Call(2, 3)));
        Assert.Equal(["3"], Attempt(Call(3, 4)));
    }

    private static MeshStreamCall Call(int first, int end) => new(_batch, first, end, _reader, MeshStreamRules.Default) { Clock = new FakeTimeProvider() };

    /// <summary>Delivers a batch as Orleans does.</summary>
    /// <returns>The events that the handler received.</returns>
    private List<string> Attempt(MeshStreamCall call, string? failsAt = null)
    {
        _ = call.ImportRequestContext();
        var serializer = _services.GetRequiredService<Serializer>();
        var arrived = serializer.Deserialize<IBatchContainer>(serializer.SerializeToArray<IBatchContainer>(call))!;
        var heard = new List<string>();
        foreach (var (item, _) in arrived.GetEvents<string>())
        {
            heard.Add(item);
            if (item == failsAt)
            {
                break;
            }
        }

        return heard;
    }
}
