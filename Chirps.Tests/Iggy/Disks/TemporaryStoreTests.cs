using Chirps.Engine.Membership;
using Chirps.Iggy.Hosting;
using Chirps.Tests.Iggy.Backend;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>What node a reports about the store on its temporary disk.</summary>
public sealed class TemporaryStoreTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-temporary-store-").FullName;
    private readonly WarningLog _log = new();

    public void Dispose()
    {
        _log.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(true, "a", 1)]
    [InlineData(true, "b", 0)] // only the confirmation was lost
    [InlineData(false, "a", 0)] // a handover is recorded when it is complete
    public async Task A_move_that_the_target_has_not_confirmed_is_reported_at_the_stop(bool isMove, string lastHost, int errors)
    {
        await StoreKit.FillAsync(_directory, "one", "two");
        await using (var store = await StoreKit.OpenAsync(_directory))
        {
            new HostingRecord(2, MemberId.Parse("b"), isMove ? store.State.SinceMicroseconds : 1).Write(_directory);
        }

        await TemporaryStore.ReportLossAsync(_directory, "s", MemberId.Parse(lastHost), TimeProvider.System, _log);

        Assert.Equal(errors, _log.Count(LogEvent.StoreMayBeLostAtStop));
        Assert.All(_log.Texts, static text => Assert.Contains("b has not confirmed that it has taken the 2 messages", text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_unreadable_partition_fails_neither_the_estimate_nor_the_stop()
    {
        await StoreKit.FillAsync(_directory, "one");
        var segment = Directory.GetFiles(Path.Combine(_directory, "topics"), "*.log", SearchOption.AllDirectories).Single();
        await using var held = File.Open(segment, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        await using (var store = await StoreKit.OpenAsync(_directory))
        {
            var partition = store.Topics.Single().Value.Partitions[0];
            Assert.ThrowsAny<IOException>(() => partition.Extent);
            Assert.Equal(0, TemporaryStore.SizeOf(partition));
        }

        await TemporaryStore.ReportLossAsync(_directory, "s", MemberId.Parse("a"), TimeProvider.System, _log);

        Assert.Equal(1, _log.Count(LogEvent.StoreMayBeLostAtStop));
    }
}
