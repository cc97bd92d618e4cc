using System.Text;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Publishing;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Stores;

/// <summary>What every <see cref="IChannelStore"/> does. Each test has a channel with two partitions; a derived class provides the store.</summary>
public abstract class StoreContractTests : IAsyncLifetime
{
    private static readonly CancellationToken _none = CancellationToken.None;

    private readonly string _channel = $"orders {Guid.NewGuid():N}";

    private protected abstract IChannelStore Store { get; }

    public virtual Task InitializeAsync() => Store.EnsureAsync(_channel, new ChannelLayout(2, TimeSpan.Zero), _none);

    public virtual Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Messages_are_read_as_they_were_appended_in_the_order_of_their_partition()
    {
        var headers = new UserHeadersBuilder().Add("näme", "välue").ToArray();
        var first = new IggyMessage(new byte[] { 0, 255, 0 }) { Id = UInt128.MaxValue - 1, UserHeaders = headers };
        (await new ChannelWriter(new FixedSource(Store)).WriteAsync(_channel, 1, new[] { first, ServerKit.Message(2) })).EnsureStored();
        await AppendAsync(7);

        using var found = await Store.FindAsync(_channel, 1, Seek.Oldest, 10, _none);

        Assert.True(found.TryGetFirst(out var read));
        Assert.Equal((2, 0ul, first.Id), (found.Count, read.Offset, read.Id));
        Assert.Equal(first.Payload.ToArray(), read.Payload.ToArray());
        Assert.Equal(headers, read.UserHeaders.ToArray());
        Assert.Equal([1ul, 2ul], await EndsAsync());
    }

    [Fact]
    public async Task A_reader_gets_batches_and_then_waits_at_the_end()
    {
        await AppendAsync(0, 1, 2);
        var history = await CheckedHistoryAsync();

        Assert.Equal(["0", "1"], await ReadAsync(history, 0, count: 2));
        Assert.Equal(["2"], await ReadAsync(history, 2));
        Assert.Equal((new PartitionAnswer(null, 3), 3ul), (await Store.ReadAsync(history, 3, 10, null, _none), history.End));
    }

    [Fact]
    public async Task A_reader_whose_history_was_not_checked_gets_nothing()
    {
        await AppendAsync(0);

        Assert.Equal(new PartitionAnswer(null, 0), await Store.ReadAsync(new ReadHistory(_channel, 0), 0, 10, null, _none));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(false, 5)]
    [InlineData(true, 1)]
    [InlineData(true, 5)]
    public async Task A_reader_starts_again_when_its_channel_was_emptied_or_replaced(bool isDeleted, int refilled)
    {
        await AppendAsync(0, 1, 2);
        var history = await CheckedHistoryAsync();
        await ReadAsync(history, 0);

        await (isDeleted ? Store.DeleteAsync(_channel, _none) : Store.EmptyAsync(_channel, _none));
        await AppendAsync([.. Enumerable.Range(10, refilled)]);

        Assert.Equal(PartitionAnswer.Restart(0), await Store.ReadAsync(history, 3, 10, null, _none));
    }

    [Fact]
    public async Task A_reader_starts_again_when_its_channel_was_emptied_after_a_large_message()
    {
        await AppendAsync([new IggyMessage(new byte[100_000])]);
        var history = await CheckedHistoryAsync();
        (await Store.ReadAsync(history, 0, 10, null, _none)).Messages!.Dispose();

        await Store.EmptyAsync(_channel, _none);
        await AppendAsync(1, 2, 3);

        Assert.Equal(PartitionAnswer.Restart(0), await Store.ReadAsync(history, 1, 10, null, _none));
    }

    [Fact]
    public async Task A_reader_starts_again_when_its_channel_was_emptied_in_the_middle_of_a_backlog()
    {
        await AppendAsync([.. Enumerable.Range(0, 20)]);
        var history = await CheckedHistoryAsync();
        for (var offset = 0ul; offset < 3; offset++)
        {
            (await Store.ReadAsync(history, offset, 1, null, _none)).Messages!.Dispose();
        }

        await Store.EmptyAsync(_channel, _none);
        await AppendAsync([.. Enumerable.Range(20, 20)]);

        Assert.Equal(PartitionAnswer.Restart(0), await Store.ReadAsync(history, 3, 1, null, _none));
    }

    [Fact]
    public async Task A_check_notices_other_messages_at_the_offsets_that_were_read()
    {
        await AppendAsync(0, 1);
        var history = await CheckedHistoryAsync();
        await ReadAsync(history, 0);
        Assert.Null(await Store.CheckAsync(history, _none));

        await Store.EmptyAsync(_channel, _none);
        await AppendAsync(10, 11);

        Assert.Equal(0ul, await Store.CheckAsync(history, _none));
    }

    [Fact]
    public async Task Messages_are_found_by_offset_by_time_and_from_both_ends()
    {
        await AppendAsync(0);
        await AppendAsync(1);
        await AppendAsync(2);
        var (oldest, newest) = ((await FindAsync(Seek.Oldest))!.Value, (await FindAsync(Seek.Newest))!.Value);

        Assert.Equal((0ul, 2ul, 1ul), (oldest.Offset, newest.Offset, (await FindAsync(Seek.Offset(1)))?.Offset));
        Assert.Equal(0ul, (await FindAsync(Seek.Time(oldest.StoredAt)))?.Offset);
        Assert.Equal(1ul, (await FindAsync(Seek.Time(oldest.StoredAt.AddMicroseconds(1))))?.Offset);
        Assert.Null(await FindAsync(Seek.Time(newest.StoredAt.AddMicroseconds(1))));
        Assert.Null(await FindAsync(Seek.Offset(3)));
    }

    [Fact]
    public async Task An_empty_partition_has_no_message_at_either_end()
    {
        Assert.Null(await FindAsync(Seek.Oldest));
        Assert.Null(await FindAsync(Seek.Newest));
        Assert.Equal(new PartitionAnswer(null, 0), await Store.ReadAsync(await CheckedHistoryAsync(), 0, 10, null, _none));
    }

    [Fact]
    public async Task A_waiting_reader_gets_the_next_message()
    {
        using var cursor = new PartitionCursor(new ReadServices(new FixedSource(Store), new DurableHealth(Log, TimeProvider.System), TimeProvider.System, Log), _channel, 0);
        await cursor.ReadAsync(Store, 0, 10, _none);

        var waiting = cursor.WaitAsync(Store, 0, [], [], _none);
        await AppendAsync(5);
        await waiting.WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(["5"], TextsOf((await cursor.ReadAsync(Store, 0, 10, _none)).Messages));
    }

    [Fact]
    public async Task A_place_and_a_reader_that_has_only_marked_it_notice_that_its_partition_was_emptied_and_has_grown_again()
    {
        using var cursor = new PartitionCursor(new ReadServices(new FixedSource(Store), new DurableHealth(Log, TimeProvider.System), TimeProvider.System, Log), _channel, 0);
        await AppendAsync(1, 2);
        await cursor.CheckAsync(Store, 2, _none);
        var place = new PartitionPlace(2, cursor.Newest!.StoredAt);
        Assert.True(await place.ExistsAsync(Store, _channel, 0, _none));

        await Store.EmptyAsync(_channel, _none);
        Assert.False(await place.ExistsAsync(Store, _channel, 0, _none));
        await AppendAsync(3, 4, 5);
        await place.StoreAsync(Store, _channel, 0, "billing", _none);

        Assert.Null(await Store.LoadProgressAsync(_channel, 0, "billing", _none));
        Assert.Equal(PartitionAnswer.Restart(0), await cursor.ReadAsync(Store, 2, 10, _none));
    }

    [Fact]
    public async Task A_former_place_does_not_exist_if_its_emptied_partition_grows_while_it_is_checked()
    {
        await AppendAsync(1, 2);
        var place = new PartitionPlace(2, (await Store.MarkAtAsync(_channel, 0, 1, _none))!.StoredAt);
        await Store.EmptyAsync(_channel, _none);
        var growing = InterruptedStore.Before(nameof(Store.DescribeAsync), Store, () => AppendAsync(3, 4, 5));

        Assert.False(await place.ExistsAsync(growing, _channel, 0, _none));
        await place.StoreAsync(Store, _channel, 0, "billing", _none);

        Assert.Equal([3ul, 0ul], await EndsAsync());
        Assert.Null(await Store.LoadProgressAsync(_channel, 0, "billing", _none));
    }

    [Fact]
    public async Task A_place_is_not_stored_if_its_partition_is_emptied_and_grows_again_just_before()
    {
        await AppendAsync(1, 2);
        var place = new PartitionPlace(2, (await Store.MarkAtAsync(_channel, 0, 1, _none))!.StoredAt);
        var replacing = InterruptedStore.Before(nameof(Store.StoreProgressAsync), Store, async () =>
        {
            await Store.EmptyAsync(_channel, _none);
            await AppendAsync(3, 4, 5);
        });

        await place.StoreAsync(replacing, _channel, 0, "billing", _none);

        Assert.Equal([3ul, 0ul], await EndsAsync());
        Assert.Null(await Store.LoadProgressAsync(_channel, 0, "billing", _none));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    public async Task The_progress_of_a_reader_is_refused_if_its_partition_was_emptied_and_has_grown_again(int lastBytes)
    {
        await AppendAsync(1);
        await AppendAsync([new IggyMessage(new byte[lastBytes])]);
        var read = await Store.MarkAtAsync(_channel, 0, 1, _none);
        await Store.EmptyAsync(_channel, _none);
        await AppendAsync(3, 4, 5);

        var refusal = await Assert.ThrowsAsync<StoreException>(() => Store.StoreProgressAsync(_channel, 0, "billing", 2, read, _none));

        Assert.Equal(StoreFault.NoSuchOffset, refusal.Fault);
        Assert.Null(await Store.LoadProgressAsync(_channel, 0, "billing", _none));
    }

    [Fact]
    public async Task A_write_to_a_missing_channel_or_partition_says_so_and_has_no_effect()
    {
        IggyMessage[] one = [ServerKit.Message(1)];

        var noChannel = await Assert.ThrowsAsync<StoreException>(() => Store.AppendAsync(_channel + "?", 0, one, default, _none).AsTask());
        var noPartition = await Assert.ThrowsAsync<StoreException>(() => Store.AppendAsync(_channel, 2, one, default, _none).AsTask());

        Assert.Equal((StoreFault.NoChannel, false, false), (noChannel.Fault, noChannel.MayHaveTakenEffect, noChannel.IsFinal));
        Assert.Equal((StoreFault.NoPartition, false, false), (noPartition.Fault, noPartition.MayHaveTakenEffect, noPartition.IsFinal));
        Assert.Null(await Store.DescribeAsync(_channel + "?", ExactEnds.All, _none));
    }

    [Fact]
    public async Task An_existing_channel_keeps_its_layout_until_it_is_changed()
    {
        var retention = TimeSpan.FromDays(3) + TimeSpan.FromMicroseconds(1);
        Assert.Equal(2, await Store.EnsureAsync(_channel, new ChannelLayout(5, TimeSpan.FromDays(1)), _none));
        Assert.Null((await DescribeAsync())!.Summary.Limit);

        await Store.ConfigureAsync(_channel, retention, _none);
        await Store.AddPartitionsAsync(_channel, 1, _none);

        var listed = Assert.Single(await Store.ListAsync(_none), one => one.Name == _channel);
        Assert.Equal((3, retention), (listed.Partitions, listed.Retention));
        Assert.Equal([0ul, 0ul, 0ul], await EndsAsync());
    }

    [Fact]
    public async Task Several_callers_can_create_one_channel_at_once()
    {
        var partitions = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Store.EnsureAsync(_channel + " ünï'\"; --", new ChannelLayout(3, TimeSpan.Zero), _none)));

        Assert.Equal([3, 3, 3, 3], partitions);
    }

    [Fact]
    public async Task A_channel_is_deleted_only_if_it_is_unchanged()
    {
        var (channel, writer) = (_channel + " notes", new ChannelWriter(new FixedSource(Store, 1)));
        (await writer.WriteAsync(channel, 0, new[] { ServerKit.Message(0), ServerKit.Message(1) })).EnsureStored();

        Assert.False(await Store.DeleteIfUnchangedAsync(channel, 1, _none));
        Assert.Equal(2ul, (await Store.DescribeAsync(channel, 0, _none))?.Messages);

        Assert.True(await Store.DeleteIfUnchangedAsync(channel, 2, _none));
        Assert.DoesNotContain(await Store.ListAsync(_none), one => one.Name.Contains(channel, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Progress_is_stored_for_each_reader_and_partition_and_can_go_back()
    {
        await AppendAsync(0, 1, 2);
        await Store.StoreProgressAsync(_channel, 0, "audit", 3, _none);
        await Store.StoreProgressAsync(_channel, 0, "billing", 3, _none);
        await Store.StoreProgressAsync(_channel, 0, "billing", 1, _none);
        await Store.StoreProgressAsync(_channel, 0, "gone", 2, _none);
        await Store.StoreProgressAsync(_channel, 0, "gone", 0, _none);
        await Store.StoreProgressAsync(_channel, 0, "never", 0, _none);

        Assert.Equal(1ul, await Store.LoadProgressAsync(_channel, 0, "billing", _none));
        Assert.Null(await Store.LoadProgressAsync(_channel, 1, "billing", _none));
        Assert.Null(await Store.LoadProgressAsync(_channel + "?", 0, "billing", _none));
        var listed = await Store.ListProgressAsync(_channel, 2, ["audit", "billing", "gone"], _none);
        Assert.Equal([[3ul, null], [1ul, null], [null, null]], listed);
    }

    [Fact]
    public async Task Progress_beyond_the_end_is_refused()
    {
        await AppendAsync(0, 1);

        var refusal = await Assert.ThrowsAsync<StoreException>(() => Store.StoreProgressAsync(_channel, 0, "audit", 3, _none));

        Assert.Equal(StoreFault.NoSuchOffset, refusal.Fault);
        Assert.Null(await Store.LoadProgressAsync(_channel, 0, "audit", _none));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Progress_ends_with_the_messages_of_its_channel(bool isDeleted)
    {
        await AppendAsync(0, 1);
        await Store.StoreProgressAsync(_channel, 0, "audit", 2, _none);

        await (isDeleted ? Store.DeleteAsync(_channel, _none) : Store.EmptyAsync(_channel, _none));
        await AppendAsync(10, 11, 12);

        Assert.Null(await Store.LoadProgressAsync(_channel, 0, "audit", _none));
    }

    [Fact]
    public async Task Readers_are_listed_until_they_are_removed_with_their_progress()
    {
        ReaderRecord[] readers = [new(ReaderKind.Named, "audit"), new(ReaderKind.Group, "billing"), new(ReaderKind.Unlisted, "chirps.paused/billing")];
        await AppendAsync(0);
        foreach (var reader in readers.Append(readers[0]))
        {
            await Store.RegisterAsync(_channel, reader, _none);
        }

        await Store.StoreProgressAsync(_channel, 0, readers[1].ProgressName, 1, _none);
        Assert.Subset((await Store.ListReadersAsync(_channel, _none)).ToHashSet(), readers.ToHashSet());

        Assert.True(await Store.RemoveReaderAsync(_channel, "billing", _none));
        Assert.True(await Store.RemoveReaderAsync(_channel, "chirps.paused/billing", _none));
        Assert.False(await Store.RemoveReaderAsync(_channel, "billing", _none));
        Assert.Equal([readers[0]], readers.Intersect(await Store.ListReadersAsync(_channel, _none)));
        Assert.Null(await Store.LoadProgressAsync(_channel, 0, readers[1].ProgressName, _none));
        Assert.Empty(await Store.ListReadersAsync(_channel + "?", _none));
    }

    private static Microsoft.Extensions.Logging.ILogger Log => Microsoft.Extensions.Logging.Abstractions.NullLogger.Instance;

    private static List<string> TextsOf(PolledMessages? messages)
    {
        using var disposed = messages;
        var texts = new List<string>();
        foreach (var message in messages!)
        {
            texts.Add(Encoding.UTF8.GetString(message.Payload));
        }

        return texts;
    }

    /// <summary>Appends numbers to partition 0. Creates the channel if it was deleted.</summary>
    private Task AppendAsync(params int[] numbers) => numbers.Length > 0 ? AppendAsync(Array.ConvertAll(numbers, ServerKit.Message)) : Task.CompletedTask;

    private async Task AppendAsync(IggyMessage[] messages) => (await new ChannelWriter(new FixedSource(Store, 2)).WriteAsync(_channel, 0, messages)).EnsureStored();

    private Task<ChannelState?> DescribeAsync() => Store.DescribeAsync(_channel, ExactEnds.All, _none);

    private async Task<List<ulong>> EndsAsync() => [.. (await DescribeAsync())!.Ends()];

    private Task<(ulong Offset, DateTimeOffset StoredAt)?> FindAsync(Seek seek) => Store.FindOneAsync(_channel, 0, seek, _none);

    private async Task<ReadHistory> CheckedHistoryAsync()
    {
        var history = new ReadHistory(_channel, 0);
        Assert.Null(await Store.CheckAsync(history, _none));
        return history;
    }

    private async Task<List<string>> ReadAsync(ReadHistory history, ulong from, int count = 10) => TextsOf((await Store.ReadAsync(history, from, count, null, _none)).Messages);
}
