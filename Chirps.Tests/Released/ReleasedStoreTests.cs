using Chirps.Silo.Commands;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Released;

/// <summary>Opens the headers, the record of a periodic job and the backup that releases stored. <c>h1</c> is a single node, and <c>store.tar</c> its backup.</summary>
[Trait("Group", "releases")]
public sealed class ReleasedStoreTests : IDisposable
{
    private const string Archive = "data/headers-schedules-and-backup.tar.gz";

    private static readonly MessageHeaders _headers = new() { ["tenant"] = "größe", ["empty"] = "", ["long"] = string.Join(',', Enumerable.Range(1, 200)) };

    private static readonly Dictionary<string, (Guid, string, MessageHeaders)[]> _letters = new()
    {
        ["0.4"] = [(new("ddc95c1c-430c-4685-86c4-cc5ab53bc9a1"), "one", _headers), (new("ac334d43-751a-48fe-aabc-44e53b0ffa14"), "two", MessageHeaders.Empty)],
        ["0.5"] = [(new("40d6072a-aec6-4819-b485-2b1d1001ba66"), "one", _headers), (new("caacb063-3b75-4106-8845-e579c3c7fdb0"), "two", MessageHeaders.Empty)],
        ["0.6"] = [(new("c1548d45-0cec-4530-b10f-0d0d0c15827a"), "one", _headers), (new("d81c6cb1-18be-4d3e-84d1-553c8652fb5b"), "two", MessageHeaders.Empty)],
    };

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-released-").FullName;

    public static TheoryData<string> Releases => [.. _letters.Keys];

    private string Data => Path.Combine(_directory, "h1");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Messages_keep_their_ids_and_headers(string release)
    {
        await ReleasedVersion.Of(release).UnpackAsync(Archive, _directory);

        Assert.Equal(_letters[release], await ReplayAsync(Data));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task A_backup_is_restored_with_all_messages(string release)
    {
        await ReleasedVersion.Of(release).UnpackAsync(Archive, _directory);
        var empty = Path.Combine(_directory, "empty");

        var restored = await RunningSilo.TypeAsync(CancellationToken.None, "iggy", "restore", Path.Combine(_directory, "store.tar"), "--data", Path.Combine(empty, "iggy", "h1"));

        Assert.Equal(ExitCode.Ok, restored.Code);
        Assert.Equal(_letters[release], await ReplayAsync(empty));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    [NeedsLinux]
    public async Task A_periodic_job_that_has_run_is_skipped(string release)
    {
        await ReleasedVersion.Of(release).UnpackAsync(Archive, _directory);
        await using var silo = await SiloUnderTest.StartAsync("h1", Data, SiloUnderTest.NoDashboard);
        var mark = Path.Combine(_directory, "ran");

        var locked = await RunningSilo.TypeAsync(CancellationToken.None, "lock", "monthly", "--once-per", "3650d", "--node", silo.Address.ToString(), "--", "touch", mark);

        Assert.Equal((ExitCode.Ok, false), (locked.Code, File.Exists(mark)));
    }

    private static async Task<(Guid, string, MessageHeaders)[]> ReplayAsync(string data)
    {
        await using var silo = await SiloUnderTest.StartAsync("h1", data, SiloUnderTest.NoDashboard);
        await silo.StartDurableServerAsync();
        var letters = await silo.Services.GetRequiredService<IMesh>().ReplayAsync<string>("letters").ToListAsync();
        return [.. letters.OrderBy(static one => one.Value, StringComparer.Ordinal).Select(static one => (one.MessageId, one.Value, one.Headers))];
    }
}
