using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Chirps.Channels.Backend;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Protocol;
using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Disks;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Operations;
using Chirps.Tests.Silo;

namespace Chirps.Tests.Iggy.Moving;

/// <summary>Backups of the embedded store, and the commands of its host.</summary>
public sealed class BackupTests : IDisposable
{
    private static readonly IggyConsumer _reader = IggyConsumer.Of("reader");

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-backup-").FullName;

    private string Archive => Path.Combine(_directory, "store.tar");

    private string Restored => Path.Combine(_directory, "iggy", "solo");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [Expects(LogEvent.StoreTakenOver)]
    [Trait("Group", "waits")]
    public async Task A_node_continues_with_a_backup_that_was_taken_while_another_one_ran()
    {
        await using (var silo = new RunningSilo())
        {
            await silo.StartAsync();
            Assert.Contains("has used durable messages", (await silo.RunAsync("iggy", "backup", Archive)).ErrorLine, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFiles(_directory));
            await silo.RunAsync("publish", "orders", "saved");
            await silo.RunAsync("publish", "reminders", "waiting", "--delay", "1h");
            Assert.Equal(ExitCode.Ok, (await silo.RunAsync("iggy", "backup", Archive)).Code);
            await silo.RunAsync("publish", "orders", "too late");
            Assert.Contains("not another live member", (await silo.RunAsync("iggy", "move", "unknown")).ErrorLine, StringComparison.Ordinal);
            Assert.Equal(ExitCode.Ok, (await silo.RunAsync("iggy", "take-over", "--yes")).Code);
        }

        Assert.Equal(ExitCode.Ok, (await RestoreAsync()).Code);

        await using var again = await SiloUnderTest.StartAsync("solo", _directory);
        await again.StartDurableServerAsync();
        var replayed = await RunningSilo.TypeAsync(CancellationToken.None, "replay", "orders", "--json", "--node", again.Address.ToString());
        Assert.Contains("saved", replayed.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("too late", replayed.Output, StringComparison.Ordinal);
        var waiting = await RunningSilo.TypeAsync(CancellationToken.None, "delayed", "list", "--json", "--node", again.Address.ToString());
        Assert.Contains("reminders", waiting.Output, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Negative, (await RestoreAsync()).Code);
        Assert.Equal(ExitCode.Usage, (await RestoreAsync("--replace")).Code);
    }

    [Fact]
    public async Task A_backup_under_load_has_all_confirmed_messages_and_no_progress_beyond_them()
    {
        await using var server = await ServerKit.StartAsync(static options => options with { SegmentBytes = 2048 });
        var client = await server.ConnectWithTopicAsync();
        var confirmed = 0;
        using var ended = new CancellationTokenSource();
        var writing = Task.Run(async () =>
        {
            for (; !ended.IsCancellationRequested && confirmed < 5000; Interlocked.Increment(ref confirmed))
            {
                await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(confirmed));
                await client.StoreOffsetAsync(_reader, "s", "t", 0, (ulong)confirmed);
            }
        });
        await Node.MeshFixture.Eventually("several segments are written", () => Volatile.Read(ref confirmed) > 100);
        var before = Volatile.Read(ref confirmed);

        await BackUpAsync(server);

        await ended.CancelAsync();
        await writing;
        await RestoreAsync();
        await using var restored = await ServerKit.StartAsync(options => options with { DataDirectory = Restored });
        var numbers = await ServerKit.PollAsync(restored.Connect(), PollingStrategy.First, count: 10_000);
        Assert.Equal(Enumerable.Range(0, numbers.Count), numbers);
        Assert.InRange((int)(await restored.Connect().GetOffsetAsync(_reader, "s", "t", 0))!.Value.StoredOffset, before - 1, numbers.Count - 1);
    }

    [Fact]
    public async Task What_was_deleted_after_a_first_pass_is_not_restored()
    {
        await using var server = await ServerKit.StartAsync();
        var client = await server.ConnectWithTopicAsync();
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        await using (var tar = new TarWriter(File.Create(Archive)))
        {
            var archive = new ArchiveWriter(tar, server.Options.DataDirectory);
            await archive.WriteMessagesAsync(server.Server.Storage.State, CancellationToken.None);
            await client.PurgeTopicAsync("s", "t");
            await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(2));
            await archive.WriteStoreAsync(server.Server.Storage, CancellationToken.None);
        }

        await RestoreAsync();

        await using var restored = await ServerKit.StartAsync(options => options with { DataDirectory = Restored });
        Assert.Equal([2], await ServerKit.PollAsync(restored.Connect(), PollingStrategy.First));
    }

    [Fact]
    public async Task An_incomplete_or_foreign_archive_leaves_the_store_as_it_is_and_a_complete_one_moves_it_aside()
    {
        await using var server = await ServerKit.StartAsync();
        await (await server.ConnectWithTopicAsync()).SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        await BackUpAsync(server);
        await RestoreAsync();
        var (complete, files) = (await File.ReadAllBytesAsync(Archive), Directory.GetFileSystemEntries(Restored, "*", SearchOption.AllDirectories).Order().ToArray());
        using var foreign = new MemoryStream();
        await using (var tar = new TarWriter(foreign, leaveOpen: true))
        {
            await tar.WriteEntryAsync(new UstarTarEntry(TarEntryType.RegularFile, "../outside"));
        }

        var cut = Enumerable.Range(0, (complete.Length - 1536) / 300).Select(index => complete[..(index * 300)]);
        foreach (var bytes in cut.Append(foreign.ToArray()).Append([.. Enumerable.Repeat((byte)'x', 2000)]))
        {
            await File.WriteAllBytesAsync(Archive, bytes);
            await Assert.ThrowsAsync<InvalidDataException>(() => BackupFile.CopyAsync(output => output.WriteAsync(bytes).AsTask(), Stream.Null));
            var typed = await RestoreAsync("--replace");
            Assert.True(typed.Code == ExitCode.Usage, $"{bytes.Length} bytes: {typed.Error}");
            Assert.Equal(files, Directory.GetFileSystemEntries(Restored, "*", SearchOption.AllDirectories).Order());
        }

        await File.WriteAllBytesAsync(Archive, complete);
        Assert.Equal(ExitCode.Ok, (await RestoreAsync("--replace")).Code);
        Assert.True(StoreFiles.HasStore(Path.Combine(Restored, "former-1")));
    }

    [Fact]
    [NeedsStrace]
    [Trait("Group", "processes")]
    public async Task A_restore_that_fails_halfway_says_so_and_the_next_start_completes_it()
    {
        await StoreKit.FillAsync(Restored, "former");
        await SaveAsync("saved");

        var (code, output) = await FailingSync.RunAsync("EIO", Path.Combine(Restored, "retiring"), "iggy", "restore", Archive, "--data", Restored, "--replace");

        Assert.Equal(ExitCode.Failed, code);
        Assert.Contains("repeat it with --replace", output, StringComparison.Ordinal);
        await using var store = await StoreKit.OpenAsync(Restored);
        Assert.Equal(["saved"], StoreKit.Texts(store));
    }

    [Theory]
    [InlineData("first", true)]
    [InlineData("final", true)]
    [InlineData("reader", true)]
    [InlineData("SinceMicroseconds", false)]
    [InlineData("NextPartition", false)]
    public async Task A_wrong_bit_in_a_backup_is_found_before_anything_is_replaced(string text, bool canBeAccepted)
    {
        await StoreKit.FillAsync(Restored, "former");
        var before = DiskImage.Of(Restored).ToString();
        var bytes = await SaveAsync("first", "other", "final");
        bytes[bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text))] ^= 1;
        await File.WriteAllBytesAsync(Archive, bytes);

        var refused = await RestoreAsync("--replace");

        Assert.Contains("damaged", refused.ErrorLine, StringComparison.Ordinal);
        Assert.Equal((ExitCode.Usage, before), (refused.Code, DiskImage.Of(Restored).ToString()));
        Assert.Equal(canBeAccepted ? FileVerdict.Loss : FileVerdict.Blocked, (await DurableFiles.CheckBackupAsync(new MemoryStream(bytes))).Max(static finding => finding.Verdict));
        Assert.Equal(canBeAccepted, (await RestoreAsync("--replace", "--accept-damage")).Code == ExitCode.Ok);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("", false)]
    [InlineData("iggy/lost", true)]
    [InlineData("iggy/lost", false)]
    [Expects(LogEvent.StoreReplaced)] // the backup has only the stream of another cluster
    public async Task A_node_serves_a_backup_that_was_restored_to_its_data_directory_or_under_another_name(string below, bool hasRun)
    {
        await SaveAsync("saved");
        await using var mesh = new Backend.DurableMesh();
        var options = mesh.Options("successor");
        if (hasRun)
        {
            await (await mesh.StartAsync(options)).DisposeAsync();
        }

        var restored = await RunningSilo.TypeAsync(CancellationToken.None, "iggy", "restore", Archive, "--data", Path.Combine(options.Mesh.DataDirectory, below), "--replace");

        Assert.Equal((ExitCode.Ok, !hasRun), (restored.Code, restored.Output.Contains("No node is known to use this directory", StringComparison.Ordinal)));
        var node = await mesh.StartAsync(options);
        await mesh.ReachesServer(node);
        Assert.Equal(1ul, (await mesh.Link(node).Client!.GetTopicAsync("s", "t"))!.Topic.Messages);
    }

    [Fact]
    [NeedsLinux]
    [Trait("Group", "processes")]
    public async Task A_backup_is_compressed_if_its_name_says_so_and_passes_through_a_pipe()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync();
        await silo.Silo.StartDurableServerAsync();
        const string Pipe = "dotnet \"$0\" iggy backup - --node \"$1\" | dotnet \"$0\" iggy restore - --data \"$2\"";

        await silo.RunAsync("iggy", "backup", $"{Archive}.gz");
        var (code, output) = await ExternalProgram.RunAsync("sh", "", ["-c", Pipe, typeof(ExitCode).Assembly.Location, silo.Silo.Address.ToString(), Restored]);

        Assert.True(code == ExitCode.Ok && StoreFiles.HasStore(Restored), output);
        await using var unpacked = new GZipStream(File.OpenRead($"{Archive}.gz"), CompressionMode.Decompress);
        Assert.All(await DurableFiles.CheckBackupAsync(unpacked), static finding => Assert.Equal(FileVerdict.Intact, finding.Verdict));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("./", true)]
    [InlineData("saved/store/", false)]
    public async Task A_backup_that_was_packed_again_in_another_order_is_restored(string folder, bool isCompressed)
    {
        await RepackAsync(folder, isCompressed);

        Assert.Equal("", (await RestoreAsync()).Error);

        await using var restored = await ServerKit.StartAsync(options => options with { DataDirectory = Restored });
        Assert.Equal([1], await ServerKit.PollAsync(restored.Connect(), PollingStrategy.First));
    }

    [Theory]
    [InlineData("offsets/")]
    [InlineData("catalog/")]
    [InlineData("topics/")]
    public async Task A_file_that_was_left_out_of_a_backup_is_named(string omitted)
    {
        await RepackAsync("", isCompressed: false, omitted);

        Assert.Matches($"{omitted}.* is missing", (await RestoreAsync()).ErrorLine);
        Assert.False(StoreFiles.HasStore(Restored));
    }

    [Fact]
    public async Task A_compressed_backup_with_a_wrong_checksum_is_refused()
    {
        await RepackAsync("", isCompressed: true);
        var bytes = await File.ReadAllBytesAsync(Archive);
        bytes[^8] ^= 1;
        await File.WriteAllBytesAsync(Archive, bytes);

        Assert.Equal(ExitCode.Usage, (await RestoreAsync()).Code);
        Assert.False(StoreFiles.HasStore(Restored));
    }

    [Fact]
    [NeedsLinux]
    public async Task A_backup_is_written_to_the_file_behind_a_symbolic_link()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync();
        await silo.Silo.StartDurableServerAsync();
        var mounted = Directory.CreateSymbolicLink(Path.Combine(silo.Directory, "mounted"), Directory.CreateDirectory(Path.Combine(_directory, "links")).FullName);
        var link = File.CreateSymbolicLink(Path.Combine(mounted.FullName, "latest"), "../store.tar").FullName;
        var cycle = File.CreateSymbolicLink(Path.Combine(_directory, "cycle"), "cycle").FullName;

        var (created, replaced, refused) = (await silo.RunAsync("iggy", "backup", link), await silo.RunAsync("iggy", "backup", link), await silo.RunAsync("iggy", "backup", cycle));

        Assert.Equal(("", "", ExitCode.Usage), (created.Error, replaced.Error, refused.Code));
        Assert.Equal("../store.tar", new FileInfo(link).LinkTarget);
        Assert.Equal(ExitCode.Ok, (await RestoreAsync()).Code);
    }

    /// <summary>Backs up one message, and packs the files and folders again by name, which puts the last entry of the backup before the other files.</summary>
    private async Task RepackAsync(string folder, bool isCompressed, string omitted = "nothing")
    {
        await using var server = await ServerKit.StartAsync();
        await (await server.ConnectWithTopicAsync()).SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        await BackUpAsync(server);
        var unpacked = Directory.CreateDirectory(Path.Combine(_directory, "unpacked")).FullName;
        await TarFile.ExtractToDirectoryAsync(Archive, unpacked, overwriteFiles: false);
        await File.WriteAllTextAsync(Path.Combine(unpacked, "._catalog.json"), "attributes of macOS");
        await using var tar = new TarWriter(isCompressed ? new GZipStream(File.Create(Archive), CompressionLevel.Fastest) : File.Create(Archive));
        var names = Directory.GetFileSystemEntries(unpacked, "*", SearchOption.AllDirectories).Select(path => Path.GetRelativePath(unpacked, path).Replace('\\', '/'));
        foreach (var name in names.Where(name => !name.StartsWith(omitted, StringComparison.Ordinal)).Order(StringComparer.Ordinal))
        {
            await tar.WriteEntryAsync(Path.Combine(unpacked, name), folder + name);
        }
    }

    private async Task<byte[]> SaveAsync(params string[] texts)
    {
        var bytes = await StoreKit.FillAsync(Path.Combine(_directory, "source"), texts);
        await File.WriteAllBytesAsync(Archive, bytes);
        return bytes;
    }

    private async Task BackUpAsync(ServerKit server)
    {
        await using var tar = new TarWriter(File.Create(Archive));
        await new ArchiveWriter(tar, server.Options.DataDirectory).WriteStoreAsync(server.Server.Storage, CancellationToken.None);
    }

    private Task<Typed> RestoreAsync(params string[] more) => RunningSilo.TypeAsync(CancellationToken.None, ["iggy", "restore", Archive, "--data", Restored, .. more]);
}
