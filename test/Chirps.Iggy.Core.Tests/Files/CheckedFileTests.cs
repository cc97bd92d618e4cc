using System.Text;

namespace Chirps.Tests.Files;

public sealed class CheckedFileTests : IDisposable
{
    private const int NoSpace = 28;

    private readonly string _root = Directory.CreateTempSubdirectory("chirps-checked-").FullName;

    private string Position => Path.Combine(_root, "position");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("")]
    [InlineData("100")]
    [InlineData("größe\n#2\n")]
    public void No_cut_and_no_wrong_byte_passes_even_if_any_text_could_be_a_released_one(string text)
    {
        CheckedFile.Write(Position, text);
        var bytes = File.ReadAllBytes(Position);
        var places = Enumerable.Range(0, bytes.Length).ToArray();

        var cut = places.Select(length => bytes[..length]);
        var zeroed = places.Select(byte[] (last) => [.. new byte[last + 1], .. bytes[(last + 1)..]]);
        var changed = places.SelectMany(at => Enumerable.Range(1, 255).Select(byte[] (bits) => [.. bytes[..at], (byte)(bytes[at] ^ bits), .. bytes[(at + 1)..]]));

        Assert.Equal(new FileContent(FileState.Intact, text, ""), Read(Position));
        Assert.All(cut.Concat(zeroed).Concat(changed), static damaged => Assert.True(CheckedFile.Decode(damaged, static _ => true).IsDamaged));
    }

    [Fact]
    public void The_format_is_fixed() => Assert.Equal("#chirps crc32c=e3069283\n123456789", CheckedFile.WithHeader("123456789"));

    [Fact]
    public void A_text_that_no_release_wrote_is_damaged() => Assert.True(CheckedFile.Decode(Encoding.UTF8.GetBytes("1x0"), static text => text.All(char.IsAsciiDigit)).IsDamaged);

    [Fact]
    public void A_released_file_gets_its_checksum_when_the_disk_has_room()
    {
        LoadOnFullDisk(static () => { });

        Assert.Equal(new FileContent(FileState.Intact, "100", ""), Read(Position));
    }

    [Fact]
    public void A_late_rewrite_does_not_undo_a_write()
    {
        LoadOnFullDisk(() => CheckedFile.Write(Position, "200"));

        Assert.Equal("200", Read(Position).Text);
    }

    [Fact]
    public void A_late_rewrite_does_not_undo_a_deletion()
    {
        LoadOnFullDisk(() => FileSystem.Delete(Position));

        Assert.Equal(FileState.Missing, Read(Position).State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_confirmed_write_survives_any_fault(bool cutsPower) => DiskTrial.RepeatAsync(
        static async trial =>
        {
            var path = Path.Combine(trial.Root, "outbox", "node-1", "position");
            List<string> allowed = [""];
            await trial.RunAsync(() => Array.ForEach(["100", "200"], text => Record.Exception(() =>
            {
                allowed.Add(text);
                CheckedFile.Write(path, text);
                allowed.RemoveAll(other => other != text);
            })));
            await trial.VerifyAsync(() =>
            {
                Assert.False(Read(path).IsDamaged);
                Assert.Contains(Read(path).Text, allowed);
            });
        },
        cutsPower);

    private static FileContent Read(string path) => CheckedFile.Read(path, static _ => true);

    private void LoadOnFullDisk(Action withRoom)
    {
        File.WriteAllText(Position, "100");
        using var disk = new SimulatedFileSystem(_root);
        disk.Fault = static operation => operation.StartsWith("write", StringComparison.Ordinal) ? new IOException("No space left on device", NoSpace) : null;
        Assert.Equal("100", CheckedFile.Load(Position, static _ => true).Text);
        Assert.Equal(FileState.Released, Read(Position).State);

        disk.Fault = static _ => null;
        withRoom();
        PendingRewrites.Retry();
    }
}
