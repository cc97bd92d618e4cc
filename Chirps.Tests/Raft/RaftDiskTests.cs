using System.Threading.Channels;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Storage;
using RaftKv.Kv;

namespace Chirps.Tests.Raft;

/// <summary>Raft's log and snapshots on a simulated disk.</summary>
public sealed class RaftDiskTests
{
    [Fact]
    public Task Confirmed_votes_entries_and_snapshots_survive_a_power_cut_at_every_operation() => DiskTrial.CutPowerAtEveryOperationAsync(WriteAndCompactAsync);

    [Fact]
    [Trait("Group", "waits")]
    public Task Confirmed_votes_entries_and_snapshots_survive_a_failure_of_every_operation() => DiskTrial.FailEveryOperationOnceAsync(WriteAndCompactAsync);

    [Fact]
    public Task A_received_snapshot_is_complete_or_absent_after_a_power_cut_at_every_operation() => DiskTrial.CutPowerAtEveryOperationAsync(ReceiveAsync);

    [Fact]
    public Task A_received_snapshot_is_complete_or_absent_after_a_failure_of_every_operation() => DiskTrial.FailEveryOperationOnceAsync(ReceiveAsync);

    private static async Task WriteAndCompactAsync(DiskTrial trial)
    {
        var confirmed = 0UL;
        await trial.RunAsync(() => AppendAsync(count: 2));
        await trial.VerifyAsync(() =>
        {
            Assert.Empty(new RaftFiles(trial.Root).Damage);
            var images = new SortedDictionary<ulong, GroupImage>();
            SharedLog.Create(StoredLog.DirectoryIn(trial.Root), images);
            var image = images.GetValueOrDefault(1UL) ?? new GroupImage();
            Assert.InRange(image.ToLog(Configuration.None).Last, confirmed, confirmed + 1);
            Assert.InRange(image.Hard.Term, confirmed, confirmed + 1);
        });

        // The log starts and removes files after it has confirmed a request. An empty one waits for that, so that the operations have one order.
        async Task AppendAsync(ulong count)
        {
            var stored = Channel.CreateUnbounded<int>();
            using var log = new SharedLog(StoredLog.DirectoryIn(trial.Root), [], batch => stored.Writer.TryWrite(batch.Count), failure => stored.Writer.Complete(failure), segmentBytes: 1000);
            var snapshots = new SnapshotFiles<KvState>(SnapshotFile.DirectoryIn(trial.Root, 1));
            for (var index = 1UL; index <= count; index++)
            {
                await StoreAsync(new PersistRequest { Hard = new HardState(index, default), Entries = [new LogEntry(index, index, EntryKind.Command, new byte[600])] });
                confirmed = index;
                await StoreAsync(new PersistRequest());
                snapshots.Write(index, new KvState());
                await StoreAsync(new PersistRequest { Snapshot = new SnapshotPoint(index, index, Configuration.None), KeepsEntries = true });
                await StoreAsync(new PersistRequest());
                snapshots.RemoveAllBut(index);
            }

            async Task StoreAsync(PersistRequest request)
            {
                log.Post(1, request);
                await stored.Reader.ReadAsync();
            }
        }
    }

    private static async Task ReceiveAsync(DiskTrial trial)
    {
        var (sender, receiver, isKept) = (Path.Combine(trial.Root, "sender"), Path.Combine(trial.Root, "receiver"), false);
        new SnapshotFiles<KvState>(sender).Write(7, new KvState());
        await trial.RunAsync(() =>
        {
            var files = new SnapshotFiles<KvState>(receiver);
            using (var file = files.Receive(Guid.Empty))
            {
                file.Write(File.ReadAllBytes(SnapshotFile.PathOf(sender, 7)));
            }

            isKept = files.Keep(Guid.Empty, 7) is not null;
        });
        await trial.VerifyAsync(() =>
        {
            var path = SnapshotFile.PathOf(receiver, 7);
            Assert.Equal(isKept || File.Exists(path), SnapshotFile.Read(path, out _) is null);
        });
    }
}
