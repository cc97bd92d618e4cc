using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node;
using Chirps.Node.Links;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Node;

/// <summary>Messages to all nodes are marked with one bit, which is omitted for nodes that do not support it.</summary>
public sealed class BroadcastMarkTests
{
    private static readonly Guid _id = Guid.Parse("00112233-4455-6677-8899-aabbccddeeff");
    private static readonly TraceContext _trace = new(1, 2, 3, 1);

    [Fact]
    public void The_mark_is_a_bit_in_the_kind_of_a_frame()
    {
        var header = FrameCodec.WriteMessageHeader(new byte[FrameCodec.HeaderBytesMax], 7, _id, "t"u8, payloadBytes: 0, repeatable: false, trace: default, broadcast: true);

        Assert.True(FrameCodec.TryRead(header[FrameCodec.LengthBytes..], out var frame, out _));
        Assert.Equal("0000001B" + "43" + "0000000000000007" + "00112233445566778899AABBCCDDEEFF" + "0174", Convert.ToHexString(header));
        Assert.Equal((FrameKind.Message, true), (frame.Kind, frame.IsBroadcast));
    }

    [Theory]
    [InlineData(false, false, 0x81)]
    [InlineData(true, false, 0x82)]
    [InlineData(false, true, 0x83)]
    [InlineData(true, true, 0x84)]
    public void A_datagram_has_a_first_byte_for_each_case(bool traced, bool broadcast, byte mark)
    {
        var datagram = FrameCodec.WriteDatagramHeader(new byte[FrameCodec.HeaderBytesMax], _id, "t"u8, traced ? _trace : default, broadcast);

        Assert.True(FrameCodec.TryReadDatagram(datagram, out var frame, out _));
        Assert.Equal((mark, broadcast, traced), (datagram[0], frame.IsBroadcast, frame.Trace.IsPresent));
    }

    [Theory]
    [InlineData(PeerFeatures.TraceContext | PeerFeatures.BroadcastMark, 0x43)]
    [InlineData(PeerFeatures.TraceContext, 0x03)] // a node of before
    public void The_mark_is_only_sent_to_nodes_that_support_it(PeerFeatures features, byte kind)
    {
        using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        using var metrics = new MeshMetrics(services.GetRequiredService<System.Diagnostics.Metrics.IMeterFactory>());
        var link = new PeerLink(MemberId.Parse("a"), MemberId.Parse("b"), 1, new LinkSettings(1, 4, new LimitOptions(), metrics, _ => { }));
        var session = new PeerSession(new FakeConnection(), link.Peer, link, 1 << 20);
        session.Hello(new Frame { Generation = 1, FrameBytesMax = 1 << 20, Features = features });

        var header = FrameCodec.WriteMessageHeader(new byte[FrameCodec.HeaderBytesMax], 7, _id, "t"u8, payloadBytes: 0, repeatable: false, trace: default, session.Fit(broadcast: true));

        Assert.Equal(kind, header[FrameCodec.LengthBytes]);
    }
}
