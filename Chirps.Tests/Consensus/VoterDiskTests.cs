using Chirps.Consensus.Voting;

namespace Chirps.Tests.Consensus;

public sealed class VoterDiskTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-voter-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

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
