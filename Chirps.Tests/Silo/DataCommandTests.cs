using System.Text.Json;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Silo.Commands;
using Chirps.Tests.Node;
using Chirps.Tests.Released;

namespace Chirps.Tests.Silo;

public sealed class DataCommandTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-data-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("0.1", "data")]
    [InlineData("0.2", "data")]
    [InlineData("0.3", "data")]
    [InlineData("0.3", "consensus-and-certificates")]
    [InlineData("0.4", "data")]
    [InlineData("0.4", "consensus-and-certificates")]
    [InlineData("0.5", "data")]
    [InlineData("0.5", "consensus-and-certificates")]
    [InlineData("0.6", "data")]
    [InlineData("0.6", "consensus-and-certificates")]
    public async Task The_data_of_released_versions_is_intact(string version, string archive)
    {
        await UnpackAsync(version, archive);

        var (code, output, _) = await CheckAsync("");

        Assert.True(code == ExitCode.Ok, output);
        Assert.DoesNotContain("skipped", output, StringComparison.Ordinal);
        Assert.Contains(" intact, 0 damaged. The data can be used as it is.", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("c1", "generation-c1", "Repairable", "from the clock")]
    [InlineData("c1", "revoked-c1", "Repairable", "from the members")]
    [InlineData("c1", "invitations-c1", "Blocked", "chirps certs revoke --invitation")]
    [InlineData("c2", "certificates/c2.pem", "Repairable", "chirps certs invite")]
    [InlineData("s1", "consensus/s1/group", "Blocked", "chirps leases recover")]
    [InlineData("s1", "iggy/s1/catalog.json", "Repairable", "again")]
    [InlineData("certs", "ca.crt", "Blocked", "chirps certs init --force")]
    public async Task A_damaged_file_is_named_with_what_a_start_would_do(string folder, string file, string verdict, string atStart)
    {
        await UnpackAsync("0.4", "consensus-and-certificates");
        var path = Path.GetFullPath(Path.Combine(_directory, folder, file));
        SmallFileDamage.Apply(path, "zeros");

        var (code, output, _) = await CheckAsync(folder, "--json");

        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonSerializer.Deserialize<Dictionary<string, string>>(line)!);
        var found = Assert.Single(lines, static line => line["verdict"] is not ("Intact" or "Skipped"));
        Assert.Equal((ExitCode.Negative, path, verdict), (code, found["path"], found["verdict"]));
        Assert.Contains(atStart, found["atStart"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("iggy")]
    [InlineData("outbox/a")]
    [NeedsLinux]
    public async Task A_link_to_a_missing_disk_blocks(string link)
    {
        Directory.CreateDirectory(Path.Combine(_directory, "outbox"));
        File.CreateSymbolicLink(Path.Combine(_directory, link), Path.Combine(_directory, "unmounted"));

        var (code, output, _) = await RunningSilo.TypeAsync(CancellationToken.None, ["data", "check", _directory]);

        Assert.Equal(ExitCode.Negative, code);
        Assert.Contains("unmounted, which does not exist", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Queued_messages_in_a_missing_segment_are_a_loss()
    {
        await UnpackAsync("0.4", "data");
        File.Delete(Directory.GetFiles(Path.Combine(_directory, "data", "outbox", "n2", "log"), "*.log").Single());

        var (_, output, _) = await CheckAsync("data");

        Assert.StartsWith($"loss        {Path.Combine(_directory, "data", "outbox", "n2")}", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_passes_until_it_is_cut()
    {
        await UnpackAsync("0.4", "headers-schedules-and-backup");
        var whole = await CheckAsync("store.tar");

        SmallFileDamage.Apply(Path.Combine(_directory, "store.tar"), "cut");

        Assert.True(whole.Code == ExitCode.Ok, whole.Output);
        Assert.StartsWith("blocked ", (await CheckAsync("store.tar")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_key_of_a_certificate_is_checked()
    {
        SmallFileDamage.Apply(AuthorityStore.At(_directory).IssueFiles("chirps", "n").KeyPath, "cut");

        var (_, output, _) = await CheckAsync("");

        Assert.StartsWith($"blocked     {Path.Combine(_directory, "n.crt")}: n.key is missing, or is not the key of n.crt", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s1/members-dump")]
    [InlineData("s1/node-id-7")]
    [InlineData("s1/certificates/dump.pem")]
    [InlineData("s1/consensus/s1/log/000000000002.log")]
    [InlineData("s1/consensus/s1/log/end.mark")]
    [InlineData("s1/consensus/s1/snapshots/1/00000000000000000009.snapshot")]
    [InlineData("s1/iggy/s1/catalog.json")]
    [InlineData("s1/outbox/s1/refused/dump.json")]
    [InlineData("certs/dump.crt")]
    [NeedsLinux]
    public async Task A_huge_stray_file_is_judged_without_reading_it_into_memory(string file)
    {
        await UnpackAsync("0.5", "consensus-and-certificates");
        var path = Path.Combine(_directory, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await using (var sparse = File.Create(path))
        {
            sparse.SetLength(int.MaxValue + 1L); // more than an array holds
        }

        var (_, output, error) = await RunningSilo.TypeAsync(CancellationToken.None, "data", "check", Path.Combine(_directory, file.Split('/')[0]), "--json");

        Assert.Equal("", error);
        Assert.Contains($"\"{path}\"", output, StringComparison.Ordinal);
        Assert.DoesNotContain("too long", output, StringComparison.Ordinal);
    }

    [Fact]
    [NeedsLinux]
    [Trait("Group", "processes")]
    public async Task A_segment_of_the_voters_log_that_has_grown_beyond_the_memory_is_checked()
    {
        await UnpackAsync("0.6", "consensus-and-certificates");
        await using (var segment = File.OpenWrite(Directory.GetFiles(Path.Combine(_directory, "s1/consensus/s1/log"), "*.log").Single()))
        {
            segment.SetLength(1 << 30);
        }

        using var check = new ProgramProcess(_directory, new Dictionary<string, string?> { ["DOTNET_GCHeapHardLimit"] = "10000000" }, "data", "check", "s1");
        await check.ExitCodeAsync();

        Assert.Matches(@"repairable .*[0-9]\.log: it ends with [0-9]{10} bytes of an incomplete write", check.Printed);
    }

    [Theory]
    [InlineData("reset-password.txt")]
    [InlineData("members-s1.bak")]
    [InlineData("consensus/s1/log/20261230.log")]
    [InlineData("outbox/s1/log/20261230.log")]
    [NeedsLinux]
    public async Task A_file_of_the_user_with_a_similar_name_is_no_damage(string file)
    {
        await UnpackAsync("0.5", "consensus-and-certificates");
        await File.WriteAllTextAsync(Path.Combine(_directory, "s1", file), "notes of the operator, who has put them into the wrong folder");

        var (code, output, _) = await CheckAsync("s1");

        Assert.True(code == ExitCode.Ok, output);
    }

    [Fact]
    public async Task What_an_interrupted_write_has_left_is_skipped()
    {
        NodeIdentity.Next(_directory, MemberId.Parse("a"), DateTimeOffset.UtcNow);
        await File.WriteAllTextAsync(Path.Combine(_directory, "generation-a.new"), "#chi");

        var (code, output, _) = await CheckAsync("");

        Assert.Equal(ExitCode.Ok, code);
        Assert.StartsWith($"skipped     {Path.Combine(_directory, "generation-a.new")}", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("consensus/a")]
    public async Task The_files_of_a_running_node_are_refused(string folder)
    {
        using var claim = NodeClaim.Take(_directory, MemberId.Parse("a"));

        var (code, _, error) = await RunningSilo.TypeAsync(CancellationToken.None, "data", "check", Directory.CreateDirectory(Path.Combine(_directory, folder)).FullName);

        Assert.Equal(ExitCode.Usage, code);
        Assert.Contains("Stop its node first", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "contains no data of Chirps")]
    [InlineData("typo", "does not exist")]
    public async Task A_wrong_path_does_not_pass_as_intact(string folder, string problem)
    {
        var (code, _, error) = await CheckAsync(folder);

        Assert.Equal(ExitCode.Usage, code);
        Assert.Contains(problem, error, StringComparison.Ordinal);
    }

    private Task UnpackAsync(string version, string archive) => ReleasedVersion.All.Single(one => one.Name == version).UnpackAsync($"data/{archive}.tar.gz", _directory);

    /// <summary>Runs the command, and asserts that it has changed nothing.</summary>
    private async Task<Typed> CheckAsync(string entry, params string[] options)
    {
        var before = DiskImage.Of(_directory).ToString();
        var result = await RunningSilo.TypeAsync(CancellationToken.None, ["data", "check", Path.Combine(_directory, entry), .. options]);
        Assert.Equal(before, DiskImage.Of(_directory).ToString());
        return result;
    }
}
