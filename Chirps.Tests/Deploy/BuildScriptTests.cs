namespace Chirps.Tests.Deploy;

/// <summary>The failures of <c>eng/quic/build.sh</c> before it compiles: its exit code, and the reason in its last line.</summary>
[Trait("Group", "processes")]
public sealed class BuildScriptTests : IDisposable
{
    private const int Failed = 1;
    private const int Unavailable = 3;

    private readonly BuildScript _script = new();

    [BuildScriptTheory]
    [InlineData("SOURCES", "")]
    [InlineData("XDG_CACHE_HOME", "chirps/sources")]
    public async Task A_local_archive_with_a_wrong_checksum_is_an_error(string variable, string subfolder)
    {
        var folder = _script.Variables[variable] = _script.PathOf("local");
        var archive = Path.Combine(Directory.CreateDirectory(Path.Combine(folder, subfolder)).FullName, BuildScript.FirstArchive);
        await File.WriteAllTextAsync(archive, "not the published archive");

        var (code, reason) = await _script.RunAsync();

        Assert.Equal(Failed, code);
        Assert.StartsWith($"The SHA-256 of {archive} is ", reason, StringComparison.Ordinal);
    }

    [BuildScriptTheory]
    [InlineData("curl")]
    [InlineData("wget")]
    public async Task A_download_with_a_wrong_checksum_is_an_error_and_ends_the_search(string client)
    {
        await using var server = await SourceServer.StartAsync(200);
        _script.Variables["MIRROR"] = _script.Variables["UPSTREAM"] = server.Address;
        _script.DownloadWith(client);

        var (code, reason) = await _script.RunAsync();

        Assert.Equal(Failed, code);
        Assert.StartsWith($"The SHA-256 of {server.Address}/pool/", reason, StringComparison.Ordinal);
        Assert.Single(server.Requests);
        Assert.Empty(Directory.GetFiles(_script.PathOf("cache"), "*.tar.*", SearchOption.AllDirectories));
    }

    [BuildScriptTheory]
    [InlineData("curl")]
    [InlineData("wget")]
    public async Task A_version_that_the_mirror_removed_is_requested_from_the_project(string client)
    {
        await using var mirror = await SourceServer.StartAsync(404);
        await using var project = await SourceServer.StartAsync(404);
        (_script.Variables["MIRROR"], _script.Variables["UPSTREAM"]) = (mirror.Address, project.Address);
        _script.DownloadWith(client);

        var (code, _) = await _script.RunAsync();

        Assert.Equal(Unavailable, code);
        Assert.EndsWith(BuildScript.FirstArchive, Assert.Single(project.Requests), StringComparison.Ordinal);
    }

    [BuildScriptTheory]
    [InlineData("curl")]
    [InlineData("wget")]
    public async Task Unreachable_sources_are_reported_with_the_alternative(string client)
    {
        _script.DownloadWith(client);

        var (code, reason) = await _script.RunAsync();

        Assert.Equal(Unavailable, code);
        Assert.Matches(@"^The sources of ngtcp2 \S+ cannot be fetched from .* set SOURCES to that folder\.$", reason);
        Assert.False(Directory.Exists(_script.PathOf("out")));
    }

    [BuildScriptTheory]
    [InlineData("xz", "xz", "xz-utils")]
    [InlineData("curl wget", "curl or wget", "curl ca-certificates")]
    [InlineData("gcc clang objcopy objdump perl xz", "gcc, objcopy, objdump, perl, xz", "gcc libc6-dev binutils perl xz-utils")]
    public async Task All_missing_tools_are_named_with_their_packages(string hidden, string names, string packages)
    {
        _script.Hide([.. hidden.Split(' '), "dnf"]);

        var (code, reason) = await _script.RunAsync();

        Assert.Equal((Unavailable, $"This machine lacks {names}; on Debian and Ubuntu, run `apt install {packages}`."), (code, reason));
    }

    [BuildScriptTheory]
    [InlineData("riscv64")]
    public async Task Another_processor_is_not_supported(string processor)
    {
        var (code, reason) = await _script.RunAsync(processor);

        Assert.Equal((Unavailable, $"The library can only be built for x64 and arm64, not for {processor}."), (code, reason));
    }

    public void Dispose() => _script.Dispose();
}
