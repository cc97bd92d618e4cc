using Chirps.Channels.Backend;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Backend;
using static Chirps.Tests.Iggy.Disks.StoreKit;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>Messages that a store has lost are reported, and those that were removed on purpose are not.</summary>
public sealed class LostMessagesTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-store-").FullName;

    private FileVerdict Verdict => DurableFiles.CheckStore(_directory).Max(static finding => finding.Verdict);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("topics")]
    [InlineData("topics/0")]
    [InlineData("topics/0/0")]
    public async Task A_missing_folder_is_reported_and_its_offsets_are_not_reused(string folder)
    {
        await FillAsync(_directory, "a", "b", "c");
        Directory.Delete(Path.Combine(_directory, folder), recursive: true);
        Assert.Equal(FileVerdict.Loss, Verdict);

        using var log = new WarningLog();
        await using (var store = await OpenAsync(_directory, log))
        {
            Assert.Equal(1, log.Count(LogEvent.StoredMessagesDamaged));
            await AppendAsync(store, "d");
            Assert.Equal(3ul, store.Topics.Single().Value.Partitions[0].CurrentOffset);
        }

        await AssertIntactAsync();
    }

    [Fact]
    public async Task A_topic_that_was_deleted_before_a_crash_is_no_loss()
    {
        await FillAsync(_directory, "a");
        var path = Path.Combine(_directory, "topics.ends");
        var former = await File.ReadAllBytesAsync(path);
        await using (var store = await OpenAsync(_directory))
        {
            await store.ChangeAsync(static _ => new CatalogChange(IggyStatus.Ok, new TopicRemoval(0, 0)));
        }

        await File.WriteAllBytesAsync(path, former);

        await AssertIntactAsync();
    }

    [Fact]
    public async Task A_restored_backup_from_before_the_first_message_is_no_loss()
    {
        var backup = await FillAsync(_directory);
        await FillAsync(_directory, "a");

        await StoreFiles.RestoreAsync(new MemoryStream(backup), _directory);

        await AssertIntactAsync();
    }

    [Theory]
    [InlineData("first")]
    [InlineData("fifth")]
    public async Task The_scan_of_a_backup_finds_a_damaged_message(string text)
    {
        var backup = await FillAsync(_directory, "first", "b", "c", "d", "fifth");
        Assert.False(await ArchiveScan.HasDamageAsync(new MemoryStream(backup), CancellationToken.None));

        backup[backup.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(text))] ^= 1;

        Assert.True(await ArchiveScan.HasDamageAsync(new MemoryStream(backup), CancellationToken.None));
    }

    private async Task AssertIntactAsync()
    {
        Assert.True(Verdict <= FileVerdict.Repairable);
        using var log = new WarningLog();
        await (await OpenAsync(_directory, log)).DisposeAsync();
        Assert.Equal((FileVerdict.Intact, 0), (Verdict, log.Count(LogEvent.StoredMessagesDamaged)));
    }
}
