using Chirps.Channels.StreamSubscriptions;
using Chirps.Grains.EventStream;
using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>The format of stored subscriptions, and what follows from them.</summary>
public sealed class SubscriptionRecordTests
{
    private static readonly Guid _id = new("00112233-4455-6677-8899-aabbccddeeff");

    [Fact]
    public void The_format_stays_and_keeps_the_records_of_a_later_release()
    {
        const string id = "00112233445566778899aabbccddeeff", high = "00000000000000";
        var bytes = Convert.FromHexString($"0103612f62{id}07{high}32" + $"0167016b016301{high}{id}02{high}03{high}01660001" + $"6300{id}08{high}02abcd");

        var records = SubscriptionCodec.Read(bytes)!;

        Assert.True(records is [ExplicitRecord { Stream: "a/b", Version: 7, Class: "g", Key: [0x6b], Cluster: "c", Run: 1, After: (2, 3), Filter: "f", IsRenewed: true }, UnknownRecord]);
        Assert.Equal(bytes, SubscriptionCodec.Write(records).Single());
        Assert.All(Enumerable.Range(1, 79), length => Assert.Null(SubscriptionCodec.Read(bytes[..length])));
    }

    [Fact]
    public void Every_stream_keeps_its_id()
    {
        StreamId[] streams = [StreamId.Create("a", "b/c"), StreamId.Create("a/b", "c"), StreamId.Create(null!, "c"), StreamId.Create("a/b", ""), StreamId.Create([0xff], [0xfe, 0])];

        var restored = streams.Select(static stream => new PubSubSubscriptionState(GuidId.GetGuidId(_id), new("p", stream), GrainId.Create("g", "k")).ToRecord("c", 0).StreamId());

        Assert.Equal(streams.Select(static one => (one, one.Namespace.Length)), restored.Select(static one => (one, one.Namespace.Length)));
    }

    [Theory]
    [InlineData("auditor", "blue5 blue5", "blue5 blue5")] // twice on purpose
    [InlineData("auditor", "blue5 green7", "blue5 green7")]
    [InlineData("auditor", "blue5 green3", "blue5")] // an earlier cluster with the same id
    [InlineData("auditor", "blue5 gone9", "blue5")] // a deployment that was undone
    [InlineData("auditor", "gone1 blue2 blue2", "blue2 blue2")]
    [InlineData("sys.client", "blue2 gone9", "")]
    public void An_inherited_subscription_applies_unless_its_grain_has_made_it_again(string type, string stored, string applying)
    {
        var records = stored.Split(' ').Select(made => new ExplicitRecord("a/b", Guid.NewGuid(), type, [1], made[..^1]) { Run = made[^1] - '0' });

        Assert.Equal(applying, string.Join(' ', new ClusterRuns("blue", 5, [new("green", 7)]).Applying([.. records]).Select(static one => $"{one.Cluster}{one.Run}")));
    }

    [Fact]
    public void An_attribute_that_only_the_other_cluster_has_is_served_there_and_ends_with_it()
    {
        var (plain, subscribing) = (new GrainClass("account", ""), new GrainClass("account", "binding.1.type=stream"));
        ClassRecord[] stored = [subscribing.RecordIn("green"), plain.RecordIn("blue")];
        var (both, alone) = (new ClassMap("blue", ["blue", "green"], [plain], stored), new ClassMap("blue", ["blue"], [plain], stored));

        Assert.Equal("green", both.ClusterOf(new ClassNeed(GrainType.Create("account"), subscribing.Bindings, Maker: null)));
        Assert.Empty(both.Corrections(default));
        Assert.Equal([stored[0].End()], alone.Corrections(default));
    }

    [Fact]
    public void A_generic_class_is_present_with_any_argument()
    {
        const string name = "auditor`1[[int]]";
        var map = new ClassMap("blue", ["blue"], [new GrainClass("auditor`1", "")], [new GrainClass(name, "").RecordIn("blue")]);

        Assert.Equal("blue", map.ClusterOf(new ClassNeed(GrainType.Create(name), null, "blue")));
        Assert.Empty(map.Corrections(default));
    }
}
