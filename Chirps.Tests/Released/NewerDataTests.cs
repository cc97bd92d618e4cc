using System.Buffers.Binary;
using System.IO.Hashing;
using Chirps.Consensus;
using Chirps.Consensus.Storage;
using Chirps.Hosting;
using Chirps.Iggy.Embedded.Log;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Released;

/// <summary>A node is rolled back after a later version has written formats that this one does not know.</summary>
public sealed class NewerDataTests : IAsyncLifetime
{
    private const string Message = "a newer version of Chirps has written it";

    private readonly MeshFixture _mesh = new();

    private string Data => Path.Combine(_mesh.Directory, "s1");

    public Task InitializeAsync() => ReleasedVersion.Of("0.5").UnpackAsync("data/consensus-and-certificates.tar.gz", _mesh.Directory);

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task A_node_does_not_start_on_a_directory_with_the_mark_of_a_newer_version()
    {
        CheckedFile.Write(Path.Combine(Data, "format-s1"), "needs 0.9.0\n");

        Assert.Contains("(needs 0.9.0)", await AssertRefusedAsync(Data), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Queued_messages_in_a_newer_format_are_not_cut_off_as_damage()
    {
        var log = Path.Combine(Data, "outbox", "s1", "log");
        AppendNewerFrame(log);

        Assert.Contains(log, await AssertRefusedAsync(log), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_log_of_a_voter_with_newer_records_is_not_replaced_as_damage()
    {
        var voter = Path.Combine(Data, "consensus", "s1");
        var stored = new StoredLog(StoredLog.DirectoryIn(voter), []);
        var writer = new FieldWriter();
        LogBatches.Begin(writer, stored.NextBatch);
        writer.Bytes([200, .. new byte[sizeof(ulong)]]);
        LogBatches.TrySeal(writer);
        await File.AppendAllBytesAsync(stored.Segments[^1].Path, writer.Written);

        Assert.Contains(stored.Segments[^1].Path, await AssertRefusedAsync(voter), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stored_messages_in_a_newer_format_are_not_cut_off_as_damage()
    {
        var partition = Path.Combine(Data, "iggy", "s1", "topics", "1", "1");
        AppendNewerFrame(partition);
        var before = Content(partition);

        var refusal = Assert.ThrowsAny<IOException>(() => LogRecovery.Open(new DiskDirectory(partition), new LogSettings()));

        Assert.StartsWith($"{partition}: {Message}", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Content(partition));
        Assert.StartsWith($"blocked     {partition}: {Message}", await CheckAsync(), StringComparison.Ordinal);
    }

    private static void AppendNewerFrame(string log)
    {
        var frame = new byte[FrameHeader.Bytes];
        "CLF2"u8.CopyTo(frame);
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(^sizeof(ulong)), XxHash3.HashToUInt64(frame.AsSpan(..^sizeof(ulong))));
        File.AppendAllBytes(Directory.GetFiles(log, "*.log").Single(), frame);
    }

    private static Dictionary<string, string> Content(string directory)
        => Directory.GetFiles(directory, "*", SearchOption.AllDirectories).ToDictionary(static path => path, static path => Convert.ToHexString(File.ReadAllBytes(path)));

    /// <summary>Asserts that a start and a check name the cause, and leave a folder as it is.</summary>
    /// <returns>The error of the start.</returns>
    private async Task<string> AssertRefusedAsync(string folder)
    {
        var before = Content(folder);
        var options = _mesh.Options("s1");
        options.Mesh.DataDirectory = Data;
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddChirps(options).AddChirpsConsensus();

        Exception refusal;
        using (var host = builder.Build())
        {
            refusal = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());
        }

        Assert.Contains(Message, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Content(folder));
        Assert.Matches($"(?m)^blocked .*{Message}", await CheckAsync());
        return refusal.Message;
    }

    private async Task<string> CheckAsync() => (await RunningSilo.TypeAsync(CancellationToken.None, "data", "check", Data)).Output;
}
