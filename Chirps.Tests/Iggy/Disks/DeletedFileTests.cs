using System.Formats.Tar;
using Chirps.Channels.Backend;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Tests.Iggy.Backend;
using static Chirps.Tests.Iggy.Disks.StoreKit;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>Another program deletes files of a store that is open.</summary>
[NeedsLinux]
public sealed class DeletedFileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-store-").FullName;

    public static TheoryData<string, string> Losses
    {
        get
        {
            var rows = new TheoryData<string, string>();
            foreach (var files in new[] { "*0.*", "*2.log", "*4.log", "*" })
            {
                Array.ForEach(["open", "closed", "never opened"], state => rows.Add(files, state));
            }

            return rows;
        }
    }

    private string Partition => Path.Combine(_directory, "topics", "0", "0");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Losses))]
    public async Task A_backup_fails_and_no_offset_is_reused(string files, string state)
    {
        using var log = new WarningLog();
        await using var store = await OpenFilledAsync(state, log);

        Array.ForEach(Directory.GetFiles(Partition, files), File.Delete);

        await Assert.ThrowsAsync<IOException>(() => BackUpAsync(store));
        Assert.Equal(5ul, store.Topics.Single().Value.Partitions[0].Log.NextOffset);
        await Assert.ThrowsAsync<IOException>(() => BackUpAsync(store));
        Assert.Equal(1, log.Count(LogEvent.StoreFileLost));
    }

    [Theory]
    [InlineData("catalog")]
    [InlineData("catalog-copy")]
    [InlineData("catalog*")]
    public async Task The_catalog_is_written_again_from_memory(string folders)
    {
        await using (await OpenFilledAsync("open"))
        {
            Directory.GetDirectories(_directory, folders).SelectMany(static folder => Directory.GetFiles(folder)).ToList().ForEach(File.Delete);
        }

        Assert.All(DurableFiles.CheckStore(_directory), static finding => Assert.Equal(FileVerdict.Intact, finding.Verdict));
        await using var store = await OpenAsync(_directory);
        Assert.Equal(5, Texts(store).Count);
    }

    [Fact]
    public async Task Retention_is_no_loss()
    {
        await using var store = await OpenFilledAsync("open");

        Assert.Equal(2, await store.Topics.Single().Value.Partitions[0].Log.RemoveSegmentsAsync(2));

        await BackUpAsync(store);
    }

    [Theory]
    [InlineData("open")]
    [InlineData("closed")]
    [InlineData("never opened")]
    public async Task An_emptied_store_confirms_nothing_and_stays_empty(string state)
    {
        await using (var store = await OpenFilledAsync(state))
        {
            Directory.Delete(_directory, recursive: true);
            Directory.CreateDirectory(_directory);

            await Assert.ThrowsAnyAsync<IOException>(() => AppendAsync(store, "f"));
            await Assert.ThrowsAnyAsync<IOException>(() => AppendAsync(store, "g"));
            await Assert.ThrowsAnyAsync<IOException>(() => store.Offsets.StoreAsync(Reader, 1));
            await Assert.ThrowsAnyAsync<IOException>(() => CreateTopicAsync(store));
        }

        Assert.Empty(Directory.GetFileSystemEntries(_directory));
    }

    [Fact]
    public async Task A_lost_folder_is_found_without_a_clean_stop()
    {
        await using var store = await OpenAsync(_directory);
        await CreateTopicAsync(store);
        await AppendAsync(store, "a");
        await store.MaintainAsync();

        Directory.Delete(Partition, recursive: true);

        Assert.Contains(DurableFiles.CheckStore(_directory), static finding => finding.Verdict == FileVerdict.Loss);
    }

    private async Task<Storage> OpenFilledAsync(string state, WarningLog? log = null)
    {
        await FillAsync(_directory, "a", "b", "c", "d", "e");
        var store = await OpenAsync(_directory, log);
        if (state != "never opened")
        {
            Assert.Equal(5, Texts(store).Count);
        }

        if (state == "closed")
        {
            await store.CloseUnusedAsync(long.MaxValue);
        }

        return store;
    }

    private async Task BackUpAsync(Storage store)
    {
        await using var tar = new TarWriter(Stream.Null);
        await new ArchiveWriter(tar, _directory).WriteStoreAsync(store, CancellationToken.None);
    }
}
