using System.Text;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>
/// Runs each command with a disk that becomes full at each of its writes. A rejected command must have no effect, neither in
/// memory nor after a restart.
/// </summary>
public sealed class FullDiskCommandTests
{
    private static readonly IggyConsumer _reader = IggyConsumer.Of("reader");

    private static readonly Dictionary<string, Func<IggyClient, ValueTask>> _commands = new()
    {
        ["create stream"] = async client => await client.CreateStreamAsync("new"),
        ["rename stream"] = client => client.UpdateStreamAsync("s", "renamed"),
        ["delete stream"] = client => client.DeleteStreamAsync("s"),
        ["purge stream"] = client => client.PurgeStreamAsync("s"),
        ["create topic"] = async client => await client.CreateTopicAsync("s", "new", 2),
        ["update topic"] = client => client.UpdateTopicAsync("s", "t", "renamed", new TopicSettings { SizeBytesMax = 1 << 30 }),
        ["delete topic"] = client => client.DeleteTopicAsync("s", "t"),
        ["purge topic"] = client => client.PurgeTopicAsync("s", "t"),
        ["create partitions"] = client => client.CreatePartitionsAsync("s", "t", 1),
        ["delete partitions"] = client => client.DeletePartitionsAsync("s", "t", 1),
        ["create group"] = async client => await client.CreateGroupAsync("s", "t", "new"),
        ["delete group"] = client => client.DeleteGroupAsync("s", "t", "g"),
        ["create token"] = async client => await client.CreateTokenAsync("new"),
        ["delete token"] = client => client.DeleteTokenAsync("ci"),
        ["send"] = async client => await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(9)),
        ["send to a partition without files"] = async client => await client.SendAsync("s", "empty", Partitioning.To(0), ServerKit.Message(9)),
        ["store offset"] = client => client.StoreOffsetAsync(_reader, "s", "t", 0, 2),
        ["delete offset"] = client => client.DeleteOffsetAsync(_reader, "s", "t", 0),
        ["poll that stores the offset"] = async client => await ServerKit.PollAsync(client, PollingStrategy.Next, 1, autoCommit: true),
    };

    public static TheoryData<string> Commands { get; } = [.. _commands.Keys];

    [Theory]
    [MemberData(nameof(Commands))]
    [Expects(LogEvent.StoreDiskFull, LogEvent.StoreRequestFailed)]
    [Trait("Group", "histories")]
    public async Task A_rejected_command_has_no_effect(string command)
    {
        using var disk = new LogFolder();
        await using var kit = await ServerKit.StartAsync(options => options with { MaintenanceInterval = TimeSpan.FromDays(1), DataDirectory = disk.Disk.Root });
        var client = await PrepareAsync(kit);
        var before = await DescribeAsync(client);
        for (var writes = 0; ; writes++)
        {
            disk.WritesLeft = writes;
            var refusal = await RefusalAsync(_commands[command](client));
            disk.WritesLeft = int.MaxValue;
            var after = await DescribeAsync(client);
            await kit.RestartAsync();
            client = kit.Connect();

            Assert.Equal(after, await DescribeAsync(client));
            if (refusal is null)
            {
                Assert.NotEqual(before, after);
                Assert.True(writes > 0, "The command writes nothing.");
                return;
            }

            Assert.Equal((IggyStatus.TransientNotAccepted, before), (refusal, after));
        }
    }

    [Fact]
    [Expects(LogEvent.StoreDiskFull)]
    public async Task Items_deleted_on_a_full_disk_leave_nothing_to_new_ones()
    {
        using var disk = new LogFolder();
        await using var kit = await ServerKit.StartAsync(options => options with { MaintenanceInterval = TimeSpan.FromDays(1), DataDirectory = disk.Disk.Root });
        var client = await PrepareAsync(kit);

        // The disk has space for the change of the catalog, but not for that of the offsets.
        foreach (var command in new[] { "delete group", "delete partitions", "purge topic" })
        {
            disk.WritesLeft = 1;
            await _commands[command](client);
            disk.WritesLeft = int.MaxValue;
            await kit.RestartAsync();
            client = kit.Connect();
        }

        await client.CreateGroupAsync("s", "t", "g");
        await client.CreatePartitionsAsync("s", "t", 1);
        await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(9));
        await client.SendAsync("s", "t", Partitioning.To(1), ServerKit.Message(9));
        Assert.Null(await client.GetOffsetAsync(IggyConsumer.Group("g"), "s", "t", 0));
        Assert.Null(await client.GetOffsetAsync(_reader, "s", "t", 0));
        Assert.Null(await client.GetOffsetAsync(_reader, "s", "t", 1));
        Assert.Equal([9], await ServerKit.PollAsync(client, PollingStrategy.First, partition: 1));
    }

    private static async Task<IggyClient> PrepareAsync(ServerKit kit)
    {
        var client = await kit.ConnectWithTopicAsync(partitions: 2);
        await client.CreateTopicAsync("s", "empty", 1);
        await client.CreateGroupAsync("s", "t", "g");
        await client.JoinGroupAsync("s", "t", "g");
        await client.CreateTokenAsync("ci");
        for (var number = 0; number < 6; number++)
        {
            await client.SendAsync("s", "t", Partitioning.To((uint)number % 2), ServerKit.Message(number));
        }

        await client.StoreOffsetAsync(_reader, "s", "t", 0, 1);
        await client.StoreOffsetAsync(_reader, "s", "t", 1, 1);
        await client.StoreOffsetAsync(IggyConsumer.Group("g"), "s", "t", 0, 1);
        return client;
    }

    private static async Task<IggyStatus?> RefusalAsync(ValueTask command)
    {
        try
        {
            await command;
            return null;
        }
        catch (IggyException refusal)
        {
            return refusal.Status;
        }
    }

    /// <summary>Describes everything that a client can query.</summary>
    private static async Task<string> DescribeAsync(IggyClient client)
    {
        var text = new StringBuilder();
        text.AppendJoin(", ", (await client.GetTokensAsync()).Select(token => token.Name)).AppendLine();
        foreach (var stream in await client.GetStreamsAsync())
        {
            text.AppendLine($"{stream.Id} {stream.Name}");
            foreach (var topic in await client.GetTopicsAsync(stream.Id))
            {
                text.AppendLine($"  {topic.Id} {topic.Name} {topic.Settings.SizeBytesMax}");
                text.AppendJoin(", ", (await client.GetGroupsAsync(stream.Id, topic.Id)).Select(group => group.Name)).AppendLine();
                for (var partition = 0u; partition < topic.Partitions; partition++)
                {
                    using var messages = await client.PollAsync(IggyConsumer.Of("test"), stream.Id, topic.Id, partition, PollingStrategy.First, 100);
                    var offsets = (await client.GetOffsetAsync(_reader, stream.Id, topic.Id, partition), await client.GetOffsetAsync(IggyConsumer.Group("g"), stream.Id, topic.Id, partition));
                    text.Append($"    {partition} {offsets}:");
                    foreach (var message in messages)
                    {
                        text.Append($" {message.Offset}={Encoding.UTF8.GetString(message.Payload)}");
                    }

                    text.AppendLine();
                }
            }
        }

        return text.ToString();
    }
}
