using System.Buffers.Binary;
using Chirps.Engine.Messaging;
using FsCheck;
using FsCheck.Fluent;

namespace Chirps.Tests.Messaging;

public sealed class FrameAssemblerTests
{
    [Fact]
    public void Frames_come_out_whole_however_the_stream_is_cut()
        => Prop.ForAll<NonEmptyArray<byte[]>, PositiveInt>((frames, cut) =>
        {
            var stream = frames.Get.SelectMany(Framed).ToArray();
            var assembler = new FrameAssembler(1 << 16);
            var seen = new List<byte[]>();
            for (var start = 0; start < stream.Length; start += cut.Get)
            {
                Collect(assembler, stream.AsSpan(start, Math.Min(cut.Get, stream.Length - start)), seen);
            }

            return seen.Count == frames.Get.Length && seen.Zip(frames.Get).All(pair => pair.First.SequenceEqual(pair.Second));
        }).QuickCheckThrowOnFailure();

    [Fact]
    public void A_frame_of_the_limit_passes_and_one_byte_more_breaks_the_stream()
    {
        ReadOnlySpan<byte> fits = Framed(new byte[10]);
        ReadOnlySpan<byte> tooLong = Framed(new byte[11]);

        Assert.True(new FrameAssembler(10).TryTake(ref fits, out _, out _));
        Assert.False(new FrameAssembler(10).TryTake(ref tooLong, out _, out var fault));
        Assert.Equal(FrameFault.TooLong, fault);
    }

    [Fact]
    public void An_announced_length_alone_allocates_almost_nothing()
    {
        var assembler = new FrameAssembler(4 << 20);
        var announced = new byte[FrameCodec.LengthBytes + 1];
        BinaryPrimitives.WriteUInt32BigEndian(announced, 4 << 20);
        ReadOnlySpan<byte> bytes = announced;
        var before = GC.GetAllocatedBytesForCurrentThread();

        assembler.TryTake(ref bytes, out _, out _);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4096);
        Assert.Equal(announced.Length, assembler.HeldBytes);
    }

    [Theory]
    [InlineData(200_000, true)]
    [InlineData(4096, true)]
    [InlineData(1_000, false)]
    public void The_buffer_of_a_large_frame_can_be_detached_and_keeps_its_bytes(int size, bool given)
    {
        var first = Enumerable.Range(0, size).Select(static at => (byte)at).ToArray();
        var assembler = new FrameAssembler(1 << 20);
        ReadOnlySpan<byte> begin = Framed(first).AsSpan(0, 500);
        ReadOnlySpan<byte> rest = Framed(first).AsSpan(500);
        Assert.False(assembler.TryTake(ref begin, out _, out _));
        Assert.True(assembler.TryTake(ref rest, out var frame, out _));

        Assert.Equal(given, assembler.TryGiveBuffer(frame[10..], out var buffer, out var offset));
        Assert.False(assembler.TryGiveBuffer(frame, out _, out _) && given);

        Collect(assembler, Framed(new byte[300_000]), []);
        if (given)
        {
            Assert.True(first.AsSpan(10).SequenceEqual(buffer.AsSpan(offset, size - 10)));
        }
    }

    [Fact]
    public void A_large_frame_in_small_packets_allocates_nothing_after_the_first()
    {
        var (assembler, packets) = (new FrameAssembler(1 << 20), Framed(new byte[65_536]).Chunk(1400).ToArray());

        Assert.Equal(0, Enumerable.Range(0, 3).Min(_ => Allocated()));

        long Allocated()
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            foreach (var packet in packets)
            {
                for (ReadOnlySpan<byte> bytes = packet; assembler.TryTake(ref bytes, out _, out _);)
                {
                }
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    private static byte[] Framed(byte[] payload)
    {
        var framed = new byte[FrameCodec.LengthBytes + payload.Length];
        BinaryPrimitives.WriteUInt32BigEndian(framed, (uint)payload.Length);
        payload.CopyTo(framed, FrameCodec.LengthBytes);
        return framed;
    }

    private static void Collect(FrameAssembler assembler, ReadOnlySpan<byte> bytes, List<byte[]> seen)
    {
        while (assembler.TryTake(ref bytes, out var frame, out _))
        {
            seen.Add(frame.ToArray());
        }
    }
}
