using Chirps.Tests.Hosting;

namespace Chirps.Tests.Silo;

/// <summary>The output of <c>chirps --version</c>. It includes the version of OpenSSL, so that users can check it against security advisories.</summary>
[Trait("Group", "processes")]
public sealed class VersionTests
{
    [Fact]
    [NeedsQuic]
    public async Task The_version_shows_the_program_and_then_the_native_libraries()
    {
        using var program = new ProgramProcess(Path.GetTempPath(), null, "--version");

        Assert.Equal(0, await program.ExitCodeAsync());
        var lines = program.Printed.Split('\n');
        Assert.StartsWith(OutsideFolder.Version, lines[0], StringComparison.Ordinal);
        Assert.Matches(@"^ngtcp2 \d+\.\d+\.\d+, OpenSSL \d+\.\d+\.\d+$", Assert.Single(lines[1..]));
    }

    [Theory]
    [InlineData("/nowhere/libchirps_quic.so", "/nowhere/libchirps_quic.so cannot be loaded")]
    [InlineData("machine", "CHIRPS_QUIC_NATIVES is 'machine'; it takes bundled, system or the path of libchirps_quic.so.")]
    [InlineData("system", "ngtcp2")]
    [InlineData("bundled", "ngtcp2")]
    [NeedsQuic]
    public async Task The_environment_variable_selects_the_native_library(string choice, string expected)
    {
        using var program = new ProgramProcess(Path.GetTempPath(), new Dictionary<string, string?> { ["CHIRPS_QUIC_NATIVES"] = choice }, "--version");

        Assert.Equal(0, await program.ExitCodeAsync());
        Assert.Contains(expected, program.Printed, StringComparison.Ordinal);
    }
}
