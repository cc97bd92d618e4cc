using Chirps.Channels.Backend;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using static Chirps.Tests.Iggy.Disks.StoreKit;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>The store, its backup and its restore, with a power failure or an error at each operation of the disk.</summary>
[Trait("Group", "histories")]
public sealed class StoreFaultTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-store-").FullName;

    public static TheoryData<bool> CutsPower => [true, false];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(CutsPower))]
    public Task What_the_store_has_confirmed_survives(bool cutsPower) => DiskTrial.RepeatAsync(async trial =>
    {
        var (hasTopic, hasOffset, confirmed) = (false, false, new List<string>());
        await trial.RunAsync(async () =>
        {
            await using var store = await OpenAsync(trial.Root);
            hasTopic = await SucceedsAsync(() => CreateTopicAsync(store)) || await SucceedsAsync(() => CreateTopicAsync(store));
            foreach (var text in (string[])["a", "b", "c"])
            {
                confirmed.AddRange(await SucceedsAsync(() => AppendAsync(store, text)) ? [text] : []);
            }

            hasOffset = await SucceedsAsync(() => store.Offsets.StoreAsync(Reader, 1));
            Assert.True(cutsPower || confirmed.Count >= 2, "One failure has stopped the store");
        });
        await trial.VerifyAsync(async () =>
        {
            using var log = new WarningLog();
            await using var store = await OpenAsync(trial.Root, log);
            Assert.True(!hasTopic || store.Topics.Any());
            Assert.True(!hasOffset || store.Offsets.Find(Reader) == 1);
            Assert.Equal(confirmed, Texts(store).Where(confirmed.Contains));
            Assert.True(log.Texts.Count == log.Count(LogEvent.LogEndRemoved) + log.Count(LogEvent.CatalogRepaired), string.Join('\n', log.Texts));
        });
    }, cutsPower);

    [Theory]
    [MemberData(nameof(CutsPower))]
    public async Task An_interrupted_repair_of_the_catalog_loses_nothing(bool cutsPower)
    {
        await FillAsync(_directory, "a");
        StoredFiles.Break(Path.Combine(_directory, ArchiveWriter.CatalogLogName), "bit");
        await DiskTrial.RepeatAsync(async trial =>
        {
            StoredFiles.Copy(_directory, trial.Root);
            await trial.RunAsync(async () => await (await OpenAsync(trial.Root)).DisposeAsync());
            await trial.VerifyAsync(async () => Assert.Equal("a 0", await DescribeAsync(trial.Root)));
        }, cutsPower);
    }

    [Theory]
    [MemberData(nameof(CutsPower))]
    public async Task A_backup_file_is_the_former_one_or_complete(bool cutsPower)
    {
        var backup = await FillAsync(_directory, "a");
        await DiskTrial.RepeatAsync(async trial =>
        {
            var (path, isSaved) = (Path.Combine(trial.Root, "store.tar"), false);
            await File.WriteAllBytesAsync(path, [1]);
            await trial.RunAsync(async () =>
            {
                await BackupFile.SaveAsync(output => output.WriteAsync(backup).AsTask(), path);
                isSaved = true;
            });
            await trial.VerifyAsync(() => Assert.True(File.ReadAllBytes(path).SequenceEqual(backup) || (!isSaved && File.ReadAllBytes(path) is [1])));
        }, cutsPower);
    }

    [Theory]
    [MemberData(nameof(CutsPower))]
    public async Task A_restore_leaves_the_former_store_or_the_complete_new_one(bool cutsPower)
    {
        var backup = await FillAsync(Path.Combine(_directory, "new"), "b", "c");
        await FillAsync(Path.Combine(_directory, "former"), "a");
        await DiskTrial.RepeatAsync(async trial =>
        {
            var isRestored = false;
            StoredFiles.Copy(Path.Combine(_directory, "former"), trial.Root);
            await trial.RunAsync(async () =>
            {
                await StoreFiles.RestoreAsync(new MemoryStream(backup), trial.Root);
                isRestored = true;
            });
            await trial.VerifyAsync(async () =>
            {
                var served = await DescribeAsync(trial.Root);
                if (isRestored || served != "a 0")
                {
                    Assert.Equal(("bc 1", "a 0"), (served, await DescribeAsync(Path.Combine(trial.Root, "former-1"))));
                }
            });
        }, cutsPower);
    }

    [Theory]
    [MemberData(nameof(CutsPower))]
    public async Task A_node_that_is_interrupted_while_it_takes_a_restored_store_gets_all_of_it(bool cutsPower)
    {
        await FillAsync(_directory, "a");
        await File.WriteAllBytesAsync(Path.Combine(_directory, StoreSwap.RestoredName), []);
        using var log = new WarningLog();
        await DiskTrial.RepeatAsync(async trial =>
        {
            var own = Path.Combine(trial.Root, "iggy", "node");
            StoredFiles.Copy(_directory, trial.Root);
            await trial.RunAsync(() => StorePlace.Prepare(trial.Root, own, log));
            await trial.VerifyAsync(async () =>
            {
                StorePlace.Prepare(trial.Root, own, log);
                Assert.Equal(("a 0", false), (await DescribeAsync(own), StoreFiles.HasStore(trial.Root)));
            });
        }, cutsPower);
    }

    [Theory]
    [MemberData(nameof(StoredFiles.Ways), MemberType = typeof(StoredFiles))]
    public async Task The_check_finds_each_damaged_file_and_changes_nothing(string how)
    {
        await FillAsync(_directory, "a", "b", "c", "d", "e");
        var intact = DiskImage.Of(_directory).WithoutEmptyFiles();
        Assert.Equal(FileVerdict.Intact, DurableFiles.CheckStore(_directory).Max(static finding => finding.Verdict));
        foreach (var (file, _, _) in intact.Entries.Where(static entry => entry.Bytes is not null))
        {
            intact.WriteTo(_directory);
            StoredFiles.Break(Path.Combine(_directory, file), how);
            var damaged = DiskImage.Of(_directory).ToString();
            var expected = Path.GetExtension(file) switch
            {
                ".mark" when how is "missing" or "cut" => FileVerdict.Intact, // as after a crash, and as version 0.2 wrote it
                ".ends" when how is "missing" => FileVerdict.Intact,
                ".log" when !file.StartsWith("catalog", StringComparison.Ordinal) => FileVerdict.Loss,
                _ => FileVerdict.Repairable,
            };

            Assert.Equal((file, expected), (file, DurableFiles.CheckStore(_directory).Max(static finding => finding.Verdict)));
            Assert.Equal(damaged, DiskImage.Of(_directory).ToString());
        }
    }

    private static async Task<bool> SucceedsAsync(Func<Task> change) => await Record.ExceptionAsync(change) is null;

    /// <summary>Returns the messages and the offset of the reader.</summary>
    private static async Task<string> DescribeAsync(string directory)
    {
        Assert.True(StoreFiles.HasStore(directory));
        await using var store = await OpenAsync(directory);
        return $"{string.Concat(Texts(store))} {store.Offsets.Find(Reader)}";
    }
}
