using System.Globalization;
using Chirps.Iggy.Protocol;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>Persistence of the server's catalog.</summary>
public sealed class CatalogTests
{
    [Fact]
    public async Task A_store_of_a_newer_version_is_rejected_and_not_changed()
    {
        await using var kit = await ServerKit.StartAsync();
        await kit.ConnectWithTopicAsync();
        var file = Path.Combine(kit.Options.DataDirectory, "catalog.json");
        var known = await File.ReadAllTextAsync(file);
        const string newer = """{ "Format": 3 }""";
        var before = "";

        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => kit.RestartAsync(() =>
        {
            File.WriteAllText(file, newer);
            before = Describe(kit.Options.DataDirectory);
        }));

        Assert.Contains("newer version", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Describe(kit.Options.DataDirectory));
        await File.WriteAllTextAsync(file, known);
        await kit.RestartAsync();
        Assert.NotNull(await kit.Connect().GetTopicAsync("s", "t"));
    }

    [Theory]
    [MemberData(nameof(StoredFiles.Ways), MemberType = typeof(StoredFiles))]
    [Expects(LogEvent.CatalogRepaired)]
    [Trait("Group", "histories")]
    public async Task Each_part_of_the_catalog_is_repaired_from_the_others(string how)
    {
        await using var kit = await ServerKit.StartAsync();
        await (await kit.ConnectWithTopicAsync()).SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));

        // Each step needs what the one before has repaired.
        foreach (var (folder, name) in new[] { ("", "catalog.json"), ("catalog", "*.log"), ("catalog-copy", "*.log"), ("catalog", "*.log"), ("", "catalog.json") })
        {
            await kit.RestartAsync(() => StoredFiles.Break(Directory.GetFiles(Path.Combine(kit.Options.DataDirectory, folder), name).Single(), how));

            Assert.Equal([1], await ServerKit.PollAsync(kit.Connect(), PollingStrategy.First));
        }
    }

    [Theory]
    [MemberData(nameof(StoredFiles.Ways), MemberType = typeof(StoredFiles))]
    public async Task A_store_with_two_damaged_catalogs_is_rejected_and_not_changed(string how)
    {
        await using var kit = await ServerKit.StartAsync();
        await kit.ConnectWithTopicAsync();
        var (data, before) = (kit.Options.DataDirectory, "");

        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => kit.RestartAsync(() =>
        {
            Array.ForEach(Directory.GetDirectories(data, "catalog*"), folder => StoredFiles.Break(Directory.GetFiles(folder, "*.log").Single(), how));
            before = Describe(data);
        }));

        Assert.Contains("chirps iggy restore", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Describe(data));
    }

    [Fact]
    [Expects(LogEvent.CatalogRepaired)]
    public async Task A_wrong_bit_in_the_number_of_the_format_is_not_taken_for_a_newer_version()
    {
        await using var kit = await ServerKit.StartAsync();
        var file = Path.Combine(kit.Options.DataDirectory, "catalog.json");
        var known = await File.ReadAllTextAsync(file);

        await kit.RestartAsync(() => File.WriteAllText(file, known.Replace('2', '3')));

        Assert.Equal(known, await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task A_store_with_more_partitions_than_descriptors_serves_all_of_them()
    {
        var limit = new Chirps.Iggy.Embedded.Log.OpenFiles(8);
        await using var kit = await ServerKit.StartAsync(disk: root => new Chirps.Iggy.Embedded.ServerDisk(root, limit));
        var client = await kit.ConnectWithTopicAsync(partitions: 30);

        for (var number = 0; number < 60; number++)
        {
            await client.SendAsync("s", "t", Partitioning.To((uint)number % 30), ServerKit.Message(number));
            Assert.InRange(limit.Count, 1, 8);
        }

        var polled = await Task.WhenAll(Enumerable.Range(0, 30).Select(number => ServerKit.PollAsync(client, PollingStrategy.First, partition: (uint)number)));
        Assert.All(polled, static (numbers, index) => Assert.Equal([index, index + 30], numbers));
    }

    [Fact]
    public async Task History_is_removed_and_the_catalog_is_the_same_after_a_restart()
    {
        await using var kit = await ServerKit.StartAsync(options => options with { Durability = Chirps.Iggy.Embedded.Log.Durability.None });
        await kit.ConnectWithTopicAsync();
        var storage = kit.Server.Storage;
        for (var number = 0; number < 12_000; number++)
        {
            await storage.ChangeAsync(catalog => catalog.RenameStream(0, $"name-{number}"));
        }

        await storage.MaintainAsync();

        Assert.InRange(Directory.GetFiles(Path.Combine(kit.Options.DataDirectory, "catalog")).Sum(file => new FileInfo(file).Length), 1, 10_000);
        await kit.RestartAsync();
        Assert.NotNull(await kit.Connect().GetTopicAsync("name-11999", "t"));
    }

    [Fact]
    public async Task Numbers_of_deleted_topics_are_used_again_and_names_are_found()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync();
        for (var number = 1; number < 5; number++)
        {
            await client.CreateTopicAsync("s", number.ToString(CultureInfo.InvariantCulture), 1);
        }

        await client.DeleteTopicAsync("s", 3);
        await client.DeleteTopicAsync("s", 1);
        await client.CreateTopicAsync("s", "again", 1);

        Assert.Equal(["t", "again", "2", "4"], (await client.GetTopicsAsync("s")).Select(topic => topic.Name));
        Assert.Equal(1u, (await client.GetTopicAsync("s", "again"))!.Topic.Id);
        Assert.Null(await client.GetTopicAsync("s", "3"));
    }

    [Fact]
    public async Task An_idle_partition_is_closed_keeps_its_messages_and_reopens_when_used()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync();
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));
        var partition = kit.Server.Storage.Topics.Single().Value.Partitions[0];
        var extent = partition.Extent;

        await kit.Server.Storage.CloseUnusedAsync(partition.UsedAt + 299_999);
        Assert.NotNull(partition.OpenLog);
        await kit.Server.Storage.CloseUnusedAsync(partition.UsedAt + 300_000);

        Assert.Null(partition.OpenLog);
        Assert.Equal((extent, 1ul), (partition.Extent, (await client.GetTopicAsync("s", "t"))!.Topic.Messages));
        Assert.Null(partition.OpenLog);
        Assert.Equal(1ul, (await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(2)))!.Value.Offset);
        Assert.Equal([1, 2], await ServerKit.PollAsync(client, PollingStrategy.First));
    }

    [Fact]
    public async Task After_a_restart_no_log_is_open_and_everything_is_counted()
    {
        await using var kit = await ServerKit.StartAsync();
        var client = await kit.ConnectWithTopicAsync(partitions: 2);
        await client.SendAsync("s", "t", Partitioning.To(1), ServerKit.Message(1));

        await kit.RestartAsync();

        var topic = await kit.Connect().GetTopicAsync("s", "t");
        Assert.Equal([0ul, 1ul], topic!.Partitions.Select(partition => partition.Messages));
        Assert.All(kit.Server.Storage.Topics.Single().Value.Partitions, partition => Assert.Null(partition.OpenLog));
    }

    private static string Describe(string directory)
        => string.Join(
            '\n',
            Directory.GetFiles(directory, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal).Select(file => $"{file} {new FileInfo(file).Length} {File.GetLastWriteTimeUtc(file):O}"));
}
