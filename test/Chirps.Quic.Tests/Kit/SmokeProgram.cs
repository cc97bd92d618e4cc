using Chirps.Tests.Operations;

namespace Chirps.Tests.Quic;

/// <summary>Runs <c>eng/quic/smoke.c</c>: full handshakes, and five clients that reconnect with early data after 15 seconds and after an hour.</summary>
internal static class SmokeProgram
{
    public const string LastLine = "5 clients: early data after an hour\n";

    /// <param name="folder">The output of <c>eng/quic/build.sh</c>.</param>
    /// <param name="program"><c>smoke</c> or <c>smoke-musl</c>.</param>
    /// <param name="runner">The emulator, with its arguments.</param>
    public static async Task AssertPassesAsync(string folder, string program, params string[] runner)
    {
        var directory = Directory.CreateTempSubdirectory("chirps-smoke-").FullName;
        try
        {
            var (certificate, key) = (Path.Combine(directory, "node.pem"), Path.Combine(directory, "node.key"));
            await File.WriteAllTextAsync(certificate, TestPki.Server.CertificatePem);
            await File.WriteAllTextAsync(key, TestPki.Server.KeyPem);
            string[] command = ["env", .. runner, Path.Combine(folder, program), Path.Combine(folder, "native", "libchirps_quic.so"), certificate, key];

            var (code, output) = await ExternalProgram.RunAsync(command[0], "", command[1..]);

            Assert.True(code == 0, output);
            Assert.EndsWith(LastLine, output, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
