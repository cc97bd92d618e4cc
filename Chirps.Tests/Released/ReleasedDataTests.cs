using System.Globalization;
using System.Text;
using System.Threading.Channels;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Tests.Released;

/// <summary>
/// Opens the data directory of a released version with today's nodes. n1 hosted the server of durable messages, n2 was stopped with four messages
/// in its outbox, and n3 was killed before it received its five messages.
/// </summary>
[Trait("Group", "releases")]
public sealed class ReleasedDataTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    private string Data => Path.Combine(_mesh.Directory, "data");

    /// <summary>The nodes that have stored data there.</summary>
    private MemberId[] Names => [.. Directory.GetFiles(Data, "generation-*").Select(static file => MemberId.Parse(Path.GetFileName(file)["generation-".Length..])).Order()];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public async Task Every_message_and_the_progress_of_readers_is_preserved(string version)
    {
        var released = await UnpackAsync(version);
        var node = await StartAsync("n1");
        await _mesh.ReachesServer(node);

        var found = await DescribeAsync(_mesh.Channels(node));

        if (released.IsRecording)
        {
            await File.WriteAllLinesAsync(released.PathOf("data/channels.txt"), found);
        }

        Assert.Equal(released.Lines("data/channels.txt"), found);
    }

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public async Task Queued_and_unread_messages_arrive_once_and_in_order(string version)
    {
        await UnpackAsync(version);
        var host = await StartAsync("n1");
        using var ofHost = host.Subscribe("t");

        var sender = await StartAsync("n2", host);
        var absent = await StartAsync("n3", host);
        using var ofAbsent = absent.Subscribe("t");

        Assert.Equal(["queued-1", "queued-2", "queued-3", "queued-4"], await DurableMesh.TakeAsync(ofHost, 4));
        Assert.Equal(["absent-1", "absent-2", "absent-3", "absent-4", "absent-5"], await DurableMesh.TakeAsync(ofAbsent, 5));
        await MeshFixture.Eventually("the outbox is empty", () => _mesh.Channels(sender).Status.Outbox.Messages == 0);
        Assert.Equal((4, 5), (ofHost.Received, ofAbsent.Received));
    }

    /// <summary>The reader had processed everything up to <c>order-12</c>.</summary>
    [Theory]
    [InlineData("0.2")]
    [InlineData("0.3")]
    [InlineData("0.4")]
    [InlineData("0.5")]
    [InlineData("0.6")]
    public async Task A_named_reader_of_a_grain_resumes_where_it_stopped(string version)
    {
        await UnpackAsync(version);
        var host = await StartAsync("n1");
        await using var silo = await SiloUnderTest.StartAsync("reader", Data, $"--Chirps:Mesh:Seeds:Nodes:0={host.Membership.Self.Address}");
        var orders = silo.Services.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        var heard = Channel.CreateUnbounded<DurableEntry>();

        await orders.SubscribeAsync((entry, _) => heard.Writer.WriteAsync(entry).AsTask(), DurableToken.Resume("billing"));

        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var entries = new List<(string? Key, int Number)>();
        while (entries.Count < 8)
        {
            var entry = await heard.Reader.ReadAsync(timeout.Token);
            entries.Add((entry.Key, int.Parse(Encoding.UTF8.GetString(entry.Payload.Span)["order-".Length..], CultureInfo.InvariantCulture)));
        }

        Assert.Equal(Enumerable.Range(13, 8), entries.Select(one => one.Number).Order());
        Assert.All(entries.GroupBy(one => one.Key), key => Assert.Equal(key.Select(one => one.Number).Order(), key.Select(one => one.Number)));
    }

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public async Task Each_node_starts_with_a_higher_generation(string version)
    {
        await UnpackAsync(version);
        var stored = Names.ToDictionary(name => name, name => ulong.Parse(NodeFile.Generation.Read(Data, name).Text.Split(' ')[0], CultureInfo.InvariantCulture));

        // With a clock that was set back, only the stored number ensures a higher generation.
        Assert.All(stored, one => Assert.Equal(one.Value + 1, NodeIdentity.Next(Data, one.Key, DateTimeOffset.UnixEpoch).Generation.Value));

        var self = (await StartAsync("n1")).Membership.Self;

        Assert.Equal(MemberId.Parse("n1"), self.Id);
        Assert.True(self.Generation.Value > stored[self.Id] + 1);
    }

    private async Task<ReleasedVersion> UnpackAsync(string version)
    {
        var released = ReleasedVersion.Of(version);
        await released.UnpackAsync("data/data.tar.gz", _mesh.Directory);
        return released;
    }

    private Task<MeshNode> StartAsync(string name, params MeshNode[] seeds)
    {
        var options = _mesh.Options(name, seeds);
        options.Mesh.DataDirectory = Data;
        return _mesh.StartAsync(options);
    }

    private async Task<List<string>> DescribeAsync(IDurableChannels channels)
    {
        var lines = new List<string>();
        foreach (var channel in await channels.ListAsync())
        {
            lines.Add($"{channel.Name} has {channel.Partitions.Count} partitions");
            await foreach (var item in await channels.ReplayAsync(channel.Name, new ReplaySettings()))
            {
                var header = item.Header!.Value;
                var time = item.StoredAt.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture);
                lines.Add($"    {item.Partition}:{item.Offset} {time} {header.Sender} {header.Topic} {header.OrderingKey ?? "-"} {header.MessageId} {Encoding.UTF8.GetString(item.Payload)}");
            }

            var readers = Names.Select(static name => DurableChannels.Reader(name).Id.Name!).Append("billing").ToArray();
            lines.AddRange((await channels.LagAsync(channel.Name, readers)).SelectMany(reader => reader.Partitions
                .Where(partition => partition.StoredOffset is not null)
                .Select(partition => $"    {reader.Consumer} has read {partition.Partition}:{partition.StoredOffset}")));
        }

        return lines;
    }
}
