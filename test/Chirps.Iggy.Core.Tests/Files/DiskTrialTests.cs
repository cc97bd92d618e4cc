using Xunit.Sdk;

namespace Chirps.Tests.Files;

/// <summary>The simulation finds the known mistakes.</summary>
public sealed class DiskTrialTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_correct_replacement_passes(bool cutsPower) => ReplaceAsync(cutsPower, static file => file.Sync(), DiskSync.Name);

    [Fact]
    public Task A_rename_before_the_sync_is_found() => Assert.ThrowsAsync<XunitException>(static () => ReplaceAsync(cutsPower: true, static _ => { }, DiskSync.Name));

    [Fact]
    public Task A_directory_that_is_not_synced_is_found() => Assert.ThrowsAsync<XunitException>(static () => ReplaceAsync(cutsPower: true, static file => file.Sync(), static _ => { }));

    [Fact]
    public Task A_repeated_sync_is_found() => Assert.ThrowsAsync<XunitException>(static () => ReplaceAsync(cutsPower: false, SyncTwice, DiskSync.Name));

    [Fact]
    public async Task A_change_that_bypasses_the_simulation_is_found()
    {
        var failure = await Assert.ThrowsAsync<XunitException>(static () => ReplaceAsync(cutsPower: true, static file => file.Sync(), File.Delete));

        Assert.Contains("bypassed", failure.InnerException!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unsynced_deletions_arrive_in_any_combination()
    {
        var seen = new SortedSet<string>(StringComparer.Ordinal);

        await DiskTrial.CutPowerAtEveryOperationAsync(async trial =>
        {
            string[] paths = [Path.Combine(trial.Root, "a"), Path.Combine(trial.Root, "b")];
            Array.ForEach(paths, static path => File.WriteAllText(path, "1"));
            await trial.RunAsync(() => Array.ForEach(paths, FileSystem.Delete));
            await trial.VerifyAsync(() => seen.Add(string.Concat(paths.Where(File.Exists).Select(Path.GetFileName))));
        });

        Assert.Equal(",a,ab,b", string.Join(',', seen));
    }

    private static void SyncTwice(IDataFile file)
    {
        _ = Record.Exception(file.Sync);
        file.Sync();
    }

    private static Task ReplaceAsync(bool cutsPower, Action<IDataFile> syncFile, Action<string> syncName) => DiskTrial.RepeatAsync(
        async trial =>
        {
            var path = Path.Combine(trial.Root, "value");
            List<string> allowed = ["old", "new"];
            await File.WriteAllTextAsync(path, "old");
            await trial.RunAsync(() =>
            {
                using (var file = FileSystem.Open(path + ".new", FileMode.Create))
                {
                    file.Write("new"u8, 0);
                    syncFile(file);
                }

                FileSystem.Move(path + ".new", path, overwrite: true);
                syncName(path);
                allowed.Remove("old");
            });
            await trial.VerifyAsync(() => Assert.Contains(File.ReadAllText(path), allowed));
        },
        cutsPower);
}
