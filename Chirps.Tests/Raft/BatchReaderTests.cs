using Chirps.Consensus;
using Chirps.Consensus.Storage;

namespace Chirps.Tests.Raft;

/// <summary>The reader sees a file in parts of half a mebibyte and of a whole one.</summary>
public sealed class BatchReaderTests
{
    private const int Part = 512 * 1024;

    public static TheoryData<int> AroundTheEndOfAPart => [.. Enumerable.Range(Part - 20, 24), .. Enumerable.Range((2 * Part) - 34, 38)];

    [Theory]
    [MemberData(nameof(AroundTheEndOfAPart))]
    public void A_batch_after_damage_is_found_at_any_position(int position)
    {
        var reader = new BatchReader(new MemoryStream([.. new byte[position], .. Batch(7, [1])]));

        Assert.Equal(position, reader.FindLater(0, 6));
    }

    [Fact]
    public void A_batch_that_is_larger_than_the_buffer_is_read_whole()
    {
        var content = new byte[(5 * Part) + 3];
        new Random(1).NextBytes(content);
        var reader = new BatchReader(new MemoryStream(Batch(1, content)));

        Assert.True(reader.TryRead(0, out var number, out var records));

        Assert.Equal(1ul, number);
        Assert.True(records.Span.SequenceEqual(content));
    }

    private static byte[] Batch(ulong number, byte[] records)
    {
        var writer = new FieldWriter();
        LogBatches.Begin(writer, number);
        writer.Raw(records);
        LogBatches.TrySeal(writer);
        return writer.Written.ToArray();
    }
}
