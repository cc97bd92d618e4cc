using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Client;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>A server that has stored a range of messages twice, as Iggy 0.9.0-edge.5 does after a restart in a cluster.</summary>
[Trait("Group", "processes")]
public sealed class RepeatedOffsetTests : IAsyncLifetime
{
    private readonly ImitatedMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [IndependentServerTheory]
    [InlineData("12 5 9")]
    [InlineData("12 5 12")]
    [InlineData("19 0 19")]
    public async Task A_replay_has_each_message_once(string repeat)
    {
        await StartAsync(repeat);

        var items = await _mesh.ReplayAsync();

        Assert.Equal(Enumerable.Range(0, 20).Select(static offset => (ulong)offset), items.Select(static item => item.Offset));
        Assert.DoesNotContain(items, static item => item.Gap is not null);
    }

    [IndependentServerFact]
    public async Task A_reader_gets_past_answers_that_have_only_repeats()
    {
        await StartAsync("12 0 11");
        var history = new ReadHistory("orders", 0);
        await _mesh.Store.CheckAsync(history, default);

        var answer = await _mesh.Store.ReadAsync(history, 13, 2, null, default);

        Assert.Equal([13ul, 14], OffsetsOf(answer.Messages!));
        Assert.Equal([13ul], OffsetsOf(await _mesh.Store.FindAsync("orders", 0, Seek.Offset(13), 1, default)));
    }

    [IndependentServerFact]
    public async Task A_reader_waits_at_an_end_that_repeats_follow()
    {
        await StartAsync("19 10 19");
        var history = new ReadHistory("orders", 0);
        await _mesh.Store.CheckAsync(history, default);
        var held = await _mesh.Client.PollAsync(ConfirmedPolls.Reader, ImitatedMesh.Stream, "orders", 0, PollingStrategy.FromOffset(18), 100);

        Assert.Equal([18ul, 19], OffsetsOf((await _mesh.Store.ReadAsync(history, 18, 100, held, default)).Messages!));
        Assert.Equal(new PartitionAnswer(null, 20), await _mesh.Store.ReadAsync(history, 20, 2, null, default));
    }

    private static List<ulong> OffsetsOf(PolledMessages messages)
    {
        using var disposed = messages;
        var offsets = new List<ulong>();
        foreach (var message in messages)
        {
            offsets.Add(message.Offset);
        }

        return offsets;
    }

    private async Task StartAsync(string repeat)
    {
        await _mesh.StartAsync("--release 0.9-edge --servers 1");
        await _mesh.PublishAsync(20);
        await _mesh.Cluster.RunAsync($"repeat orders {repeat}");
    }
}
