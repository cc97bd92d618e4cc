using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Consensus.Storage;
using Chirps.Consensus.Voting;

namespace Chirps.Tests.Consensus;

/// <summary>The files of a single voter with three writes, of which a snapshot has two.</summary>
public sealed class VoterFilesTests : IDisposable
{
    private const string Log = "log/000000000001.log";
    private const string Snapshot = "snapshots/1/00000000000000000002.snapshot";

    private static readonly Origin _origin = new(0x70, 0x11);

    private readonly string _root = Directory.CreateTempSubdirectory("chirps-voter-files-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("group", true)]
    [InlineData("disk", true)]
    [InlineData(Log, true)]
    [InlineData(Snapshot, true)]
    [InlineData("voters", false)]
    [InlineData("session", false)]
    [InlineData("log/end.mark", false)]
    public void The_check_and_the_start_agree_on_which_damage_stops_the_voter(string file, bool stops) => Assert.All(Enumerable.Range(0, 5), way =>
    {
        var directory = Store(Path.Combine(_root, $"{way}"));
        var path = Path.GetFullPath(Path.Combine(directory, file));
        Damage(path, way);
        var before = Content(directory);

        var blocked = VoterFiles.Check(directory).Where(static finding => finding.Verdict == FileVerdict.Blocked).Select(static finding => finding.Path).SingleOrDefault();

        Assert.Equal(stops ? path : null, blocked);
        Assert.Equal(before, Content(directory));
        Assert.Equal(stops ? default : _origin, new VoterDisk(directory).Origin);
    });

    [Theory]
    [InlineData(Log)]
    [InlineData(Snapshot)]
    public void A_file_that_cannot_be_opened_for_now_is_neither_damaged_nor_left_out_of_a_recovery(string file)
    {
        var directory = Store(_root);

        using var held = File.Open(Path.Combine(directory, file), FileMode.Open, FileAccess.ReadWrite, FileShare.None);

        Assert.Throws<IOException>(() => new RaftFiles(directory));
        Assert.Throws<IOException>(() => Salvage.Read(directory));
    }

    [Fact]
    public void The_check_covers_every_file()
    {
        var directory = Store(_root);

        var intact = VoterFiles.Check(directory).Where(static finding => finding.Verdict == FileVerdict.Intact).Select(static finding => finding.Path);

        Assert.Equal(Content(directory).Keys.Order(), intact.Order());
    }

    [Theory]
    [InlineData("70-11 founded", true)]
    [InlineData("90-11 founded", false)]
    [InlineData("70-11 foun", false)]
    public void A_released_group_file_gets_a_checksum_only_if_it_is_plausible(string text, bool isAccepted)
    {
        var directory = Store(_root);
        File.WriteAllText(Path.Combine(directory, "group"), text);

        var disk = new VoterDisk(directory);

        Assert.Equal((isAccepted, isAccepted), (disk.Damage is null, VoterFiles.Read(directory, "group").State == FileState.Intact));
    }

    [Theory]
    [InlineData(Snapshot, 0, 3)] // the log still has all entries
    [InlineData(Log, 0, 3)] // the snapshot has the damaged entry
    [InlineData(Log, 4, 2)]
    public void A_recovery_uses_all_that_is_readable(string file, int way, int values)
    {
        var directory = Store(_root);

        Damage(Path.Combine(directory, file), way);

        Assert.Equal(values, Salvage.Read(directory).State.Count);
    }

    [Fact]
    [Trait("Group", "histories")]
    public Task A_power_cut_in_a_recovery_loses_nothing_more_and_never_revives_the_former_voter() => DiskTrial.CutPowerAtEveryOperationAsync(RecoverAsync);

    [Fact]
    [Trait("Group", "histories")]
    public Task A_failed_operation_in_a_recovery_loses_nothing_more_and_never_revives_the_former_voter() => DiskTrial.FailEveryOperationOnceAsync(RecoverAsync);

    [Fact]
    public Task A_power_cut_while_a_node_joins_or_leaves_a_group_does_not_look_like_damage() => DiskTrial.CutPowerAtEveryOperationAsync(static async trial =>
    {
        var directory = Path.Combine(trial.Root, "a");
        await trial.RunAsync(() =>
        {
            var disk = new VoterDisk(directory);
            disk.Join(_origin, founds: true);
            disk.Retire(DateTimeOffset.UnixEpoch);
        });
        await trial.VerifyAsync(() => Assert.Null(new VoterDisk(directory).Damage));
    });

    private static async Task RecoverAsync(DiskTrial trial)
    {
        var directory = Store(trial.Root);
        Damage(Path.Combine(directory, Log), way: 0);
        await trial.RunAsync(() =>
        {
            var disk = new VoterDisk(directory);
            disk.ReplaceDamaged(Salvage.Read(directory), DateTimeOffset.UnixEpoch);
            disk.Join(_origin.Recover(1), founds: false, recovers: true);
        });
        await trial.VerifyAsync(() =>
        {
            Assert.True(new VoterDisk(directory) is { Damage: not null } or { IsRecovering: true });
            Assert.Equal(3, Salvage.Read(directory).State.Count);
        });
    }

    private static Dictionary<string, string> Content(string directory)
        => Directory.GetFiles(directory, "*", SearchOption.AllDirectories).ToDictionary(static path => path, static path => Convert.ToHexString(File.ReadAllBytes(path)));

    /// <summary>Flips a bit, zeroes, cuts, empties or deletes a file.</summary>
    private static void Damage(string path, int way)
    {
        var bytes = File.ReadAllBytes(path);
        byte[][] damaged = [[.. bytes[..20], (byte)(bytes[20] ^ 1), .. bytes[21..]], new byte[bytes.Length], bytes[..(bytes.Length / 2)], []];
        File.Delete(path);
        if (way < damaged.Length)
        {
            File.WriteAllBytes(path, damaged[way]);
        }
    }

    private static string Store(string root)
    {
        var (disk, state) = (new VoterDisk(Path.Combine(root, "a")), new ConsensusState());
        disk.Join(_origin, founds: true);
        disk.Remember(GroupRecord.Claim(_origin, VoterId.Parse("a") with { Life = disk.DiskId }));
        disk.ReplaceSession(Guid.NewGuid());
        LogEntry[] entries = [.. Enumerable.Range(1, 3).Select(static index => new LogEntry(1, (ulong)index, EntryKind.Command, Put($"key-{index}")))];
        Array.ForEach(entries[..2], entry => state.Apply(entry.Data));
        new SnapshotFiles<ConsensusState>(SnapshotFile.DirectoryIn(disk.Directory, 1)).Write(2, state);
        Append(new PersistRequest { Entries = entries[..2] });
        Append(new PersistRequest { Entries = entries[2..], Snapshot = new SnapshotPoint(2, 1, Configuration.None), KeepsEntries = true });
        return disk.Directory;

        static ReadOnlyMemory<byte> Put(string key) => new PutCommand(Guid.NewGuid(), key, 0, new byte[1]).Encode();

        void Append(PersistRequest request)
        {
            using var log = new SharedLog(StoredLog.DirectoryIn(disk.Directory), [], static _ => { }, static _ => { });
            log.Post(1, request);
        }
    }
}
