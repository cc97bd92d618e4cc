using Chirps.Consensus.Voting;

namespace Chirps.Tests.Consensus;

public sealed class VoterDiskTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-voter-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_process_ends_the_session_of_its_predecessor_in_the_same_directory_but_not_in_a_copy()
    {
        var (path, moved, session) = (Path.Combine(_directory, "a"), Path.Combine(_directory, "original"), Guid.NewGuid());
        new VoterDisk(path).ReplaceSession(session);

        Directory.Move(path, moved); // so the copy has the same path, as in another container
        Directory.CreateDirectory(path);
        Array.ForEach(Directory.GetFiles(moved), file => File.Copy(file, Path.Combine(path, Path.GetFileName(file))));

        Assert.Equal(Guid.Empty, new VoterDisk(path).ReplaceSession(Guid.NewGuid()));
        Assert.Equal(OperatingSystem.IsLinux() ? session : Guid.Empty, new VoterDisk(moved).ReplaceSession(Guid.NewGuid()));
    }

    [Theory]
    [InlineData("run", "b c", true)]
    [InlineData("run", "b", false)]
    [InlineData("data", "b c", false)]
    public void One_instance_on_the_data_of_three_in_the_default_folder_is_told_to_delete_it(string name, string neighbors, bool isTold)
    {
        var folder = Path.Combine(_directory, name);
        Array.ForEach(neighbors.Split(' '), node => Directory.CreateDirectory(Path.Combine(folder, "consensus", node)));

        var hint = SharedFolderHint.For(folder, MeshNotation.Voters("a#1 b#2 c#3"), MeshNotation.Parse("a#1"));

        Assert.Equal(isTold, hint.Contains($"delete {folder}", StringComparison.Ordinal));
    }

    /// <summary>A caller may ask for a lease in the moment in which the node leaves its group for an older one.</summary>
    [Fact]
    public async Task A_session_can_be_stored_while_the_disk_is_retired()
    {
        var disk = new VoterDisk(Path.Combine(_directory, "a"));
        var retiring = Task.Factory.StartNew(
            () => Enumerable.Range(0, 500).Select(number => disk.Retire(DateTimeOffset.UnixEpoch.AddSeconds(number))).ToArray(),
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        while (!retiring.IsCompleted)
        {
            disk.ReplaceSession(Guid.NewGuid());
        }

        Assert.All(await retiring, static aside => Assert.DoesNotContain(Directory.GetFiles(aside), static file => file.EndsWith(AtomicFile.TemporarySuffix, StringComparison.Ordinal)));
    }
}
