using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>Another program has put files into a stopped store.</summary>
public sealed class ForeignFilesTests
{
    [Fact]
    [Expects(LogEvent.StoredMessagesDamaged)]
    public async Task Offsets_that_an_older_backup_has_overwritten_are_not_reused()
    {
        await using var kit = await ServerKit.StartAsync();
        await kit.ConnectWithTopicAsync();
        var segment = PathOf(kit, LogSegment.NameOf(0));
        byte[] older = [];
        await SendAsync(kit, 0);
        await kit.RestartAsync(() => older = File.ReadAllBytes(segment));
        await SendAsync(kit, 1);

        await kit.RestartAsync(() =>
        {
            File.WriteAllBytes(segment, older);
            MarkAsBackup(kit);
        });

        await SendAsync(kit, 2);
        var reader = kit.Connect();
        Assert.Equal([0], await ServerKit.PollAsync(reader, PollingStrategy.FromOffset(0), count: 1));
        Assert.Equal([2], await ServerKit.PollAsync(reader, PollingStrategy.FromOffset(2)));
    }

    [Fact]
    public async Task A_restored_log_that_has_grown_before_a_crash_is_no_loss()
    {
        await using var kit = await ServerKit.StartAsync();
        await kit.ConnectWithTopicAsync();
        await SendAsync(kit, 0);
        await SendAsync(kit, 1);

        await kit.RestartAsync(() =>
        {
            MarkAsBackup(kit);
            var data = kit.Options.DataDirectory;
            Assert.Empty(new PartitionEnds(new ServerDisk(data), new StoredCatalog(data).State!).FindLost());
        });
    }

    [Theory]
    [InlineData("topics")]
    [InlineData("topics/0")]
    [Trait("Group", "waits")]
    public async Task The_folder_of_the_file_system_is_not_taken_for_messages(string parent)
    {
        await using var kit = await ServerKit.StartAsync();
        await kit.ConnectWithTopicAsync();
        var path = Path.Combine(kit.Options.DataDirectory, parent, "lost+found");

        await kit.RestartAsync(() => Directory.CreateDirectory(path));

        Assert.True(Directory.Exists(path));
    }

    private static string PathOf(ServerKit kit, string name) => Path.Combine(kit.Options.DataDirectory, "topics", "0", "0", name);

    private static void MarkAsBackup(ServerKit kit) => File.WriteAllBytes(PathOf(kit, CleanShutdownMarker.Name), CleanShutdownMarker.Encode(1));

    private static async Task SendAsync(ServerKit kit, int number) => await kit.Connect().SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(number));
}
