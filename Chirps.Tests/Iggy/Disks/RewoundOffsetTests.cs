using Chirps.Iggy.Embedded;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Disks;

public sealed class RewoundOffsetTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-rewound-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>A power failure without syncs can keep the offsets of readers, and lose the messages that they have read.</summary>
    [Theory]
    [InlineData(0, null)]
    [InlineData(2, 1ul)]
    public async Task A_stopped_reader_gets_the_new_messages_at_the_offsets_of_lost_ones(int kept, ulong? expected)
    {
        var (longer, shorter, log) = (Path.Combine(_directory, "longer"), Path.Combine(_directory, "shorter"), new WarningLog());
        await StoreKit.FillAsync(longer, "a", "b", "c", "d");
        await using (var before = await StoreKit.OpenAsync(shorter))
        {
            await StoreKit.CreateTopicAsync(before);
            await Task.WhenAll(Enumerable.Range(0, kept).Select(number => StoreKit.AppendAsync(before, $"{number}")));
        }

        Directory.Delete(Path.Combine(shorter, Storage.OffsetsPath), recursive: true);
        StoredFiles.Copy(Path.Combine(longer, Storage.OffsetsPath), Path.Combine(shorter, Storage.OffsetsPath));

        await using var store = await StoreKit.OpenAsync(shorter, log);

        Assert.Equal(expected, store.Offsets.Find(StoreKit.Reader));
        Assert.Contains($"has lost messages {kept} to 3", Assert.Single(log.Texts), StringComparison.Ordinal);
    }
}
