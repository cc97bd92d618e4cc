using System.Text;
using System.Text.Json;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Embedded;
using DemoTools;

namespace Chirps.Tests.Silo;

/// <summary>Large payloads in commands, also with the heap of a small container.</summary>
[Trait("Group", "processes")]
public sealed class LargeMessageTests : IDisposable
{
    private const int MessageBytes = 16 << 20;

    private static readonly Dictionary<string, string?> _smallHeap = new() { ["DOTNET_GCHeapHardLimit"] = "0x10000000" };

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-large-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_file_of_a_gibibyte_is_refused_with_a_heap_of_256_MiB()
    {
        using var publish = new ProgramProcess(_directory, _smallHeap, "publish", "c", "--file", FileOfZeros(1 << 30), "--node", $"127.0.0.1:{FreePort.Take()}");

        Assert.Equal(ExitCode.Usage, await publish.ExitCodeAsync());
        Assert.Contains("the message is too large", publish.Printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_message_of_16_MiB_is_replayed_with_a_heap_of_256_MiB()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync();
        await silo.Silo.StartDurableServerAsync();
        await silo.RunAsync("publish", "c", "--file", FileOfZeros(MessageBytes));

        using var replay = new ProgramProcess(_directory, _smallHeap, "replay", "c", "--node", silo.Address);

        Assert.Equal(ExitCode.Ok, await replay.ExitCodeAsync());
        Assert.InRange(replay.Printed.Length, MessageBytes, MessageBytes + 100);
    }

    [Fact]
    public async Task Messages_of_16_MiB_are_copied_between_directories_with_a_heap_of_256_MiB()
    {
        await using (var server = await ServerKit.StartAsync(options => options with { DataDirectory = Path.Combine(_directory, "from") }))
        {
            var client = await server.ConnectWithTopicAsync();
            var message = new IggyMessage(new byte[MessageBytes]);
            for (var sent = 0; sent < 8; sent++)
            {
                await client.SendAsync("s", "t", Partitioning.To(0), message);
            }
        }

        using var copy = new ProgramProcess(_directory, _smallHeap, "channels", "copy", "--stream", "s", "--from", "from", "--to", "to");

        Assert.True(await copy.ExitCodeAsync() == ExitCode.Ok, copy.Printed);
        Assert.Contains("copied 8 messages", copy.Printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_text_that_is_written_in_parts_stays_the_same()
    {
        // Eleven bytes, so that the parts end at every position within the characters.
        var text = string.Concat(Enumerable.Repeat("a\"ä€😀", 15_000));
        await using var silo = new RunningSilo();
        await silo.StartAsync();
        await silo.Silo.StartDurableServerAsync();
        await silo.RunAsync("publish", "c", text);
        using var http = silo.Silo.Client();

        var line = (await http.GetStringAsync("/api/replay?channel=c")).Split('\n')[0];
        var (words, json) = (await silo.RunAsync("replay", "c"), await silo.RunAsync("replay", "c", "--json"));

        var message = JsonElement.Parse(line).GetProperty("message");
        Assert.Equal((text, text), (message.GetProperty("text").GetString(), Encoding.UTF8.GetString(message.GetProperty("base64").GetBytesFromBase64())));
        Assert.True(JsonElement.DeepEquals(message, json.Json.GetProperty("message")));
        Assert.EndsWith(text, words.Output.TrimEnd(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_request_above_the_limit_of_the_node_names_that_setting()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync();

        var typed = await silo.RunAsync("publish", "c", "--file", FileOfZeros(20 << 20));

        Assert.Contains("Chirps:Http:RequestBytesMax", typed.ErrorLine, StringComparison.Ordinal);
    }

    private string FileOfZeros(long bytes)
    {
        using var file = File.Create(Path.Combine(_directory, "zeros"));
        file.SetLength(bytes);
        return file.Name;
    }
}
