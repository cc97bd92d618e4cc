using Chirps.Channels.Queuing;
using static Chirps.Tests.Iggy.Backend.OutboxKit;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>The capacity of an outbox whose first message waits for a partition that accepts none.</summary>
public sealed class OutboxCapacityTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-outbox-").FullName;
    private readonly WarningLog _log = new();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData(3, 1 << 20)]
    [InlineData(100, 700)]
    public async Task Delivered_messages_free_capacity_even_if_an_older_one_still_waits(int messages, int bytes)
    {
        await using var outbox = Open(messages, bytes);
        Assert.True(await Append(outbox, "held", "1", "2"));
        Assert.False(await Append(outbox, "3"));

        Remove(outbox, "1", "2");

        Assert.True(await Append(outbox, "3", "4"));
        Assert.False(await Append(outbox, "5"));
        Assert.Equal(["held", "3", "4"], Texts(outbox));
    }

    [Fact]
    public async Task After_a_restart_delivered_messages_use_no_capacity_and_are_not_sent_again()
    {
        await using (var outbox = Open(messages: 3))
        {
            await Append(outbox, "held", "1", "2");
            Remove(outbox, "1", "2");
        }

        await using var again = Open(messages: 3);

        Assert.Equal(["held"], Texts(again));
        Assert.True(await Append(again, "3", "4"));
        Assert.False(await Append(again, "5"));
    }

    [Fact]
    public async Task An_empty_outbox_has_its_full_capacity_whatever_order_it_was_emptied_in()
    {
        await using var outbox = Open(messages: 3);
        await Append(outbox, "1", "2", "3");
        Remove(outbox, "3");
        Remove(outbox, "1");
        Remove(outbox, "2");

        Assert.Equal((0, 0), (outbox.Count, outbox.Bytes));
        Assert.True(await Append(outbox, "4", "5", "6"));
        Assert.Equal(["4", "5", "6"], Texts(outbox));
    }

    [Fact]
    public async Task The_disk_space_of_delivered_messages_is_freed_and_waiting_ones_are_kept()
    {
        var waiting = new List<string>();
        await using (var outbox = Open(messages: 50))
        {
            for (var round = 0; round < 100; round++)
            {
                await Append(outbox, [$"held {round}", .. Enumerable.Range(0, 20).Select(number => $"{round}/{number}")]);
                waiting.Add($"held {round}");
                Remove(outbox, [.. Texts(outbox).Except(waiting)]);
                await outbox.Compacting;
                if (waiting.Count > 20)
                {
                    Remove(outbox, waiting[10]);
                    waiting.RemoveAt(10);
                }
            }

            Assert.Equal(waiting, Texts(outbox));
        }

        // In total, the outbox had 2,100 messages of about 250 bytes.
        Assert.InRange(new DirectoryInfo(_directory).EnumerateFiles("*.log", SearchOption.AllDirectories).Sum(file => file.Length), 1, 80_000);
        await using var again = Open(messages: 50);
        Assert.Equal((waiting.Count, 0), (again.Count, _log.Texts.Count));
        Assert.Equal(waiting, Texts(again));
    }

    [Fact]
    public async Task Recorded_positions_of_another_log_are_ignored()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory, "behind"), "1 3");
        await using (var outbox = Open(messages: 9))
        {
            await Append(outbox, "0", "1", "2", "3");
        }

        await using var again = Open(messages: 9);

        Assert.Equal(["0", "1", "2", "3"], Texts(again));
    }

    private Outbox Open(int messages, int bytes = 1 << 20) => new(_directory, messages, bytes, TimeProvider.System, _log, OutboxLosses, segmentBytes: 4096);
}
