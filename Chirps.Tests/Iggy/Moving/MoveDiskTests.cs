using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Embedded;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Iggy.Moving;

/// <summary>A move of the store, with a fault at each operation on the disks of its two nodes.</summary>
[Trait("Group", "simulations")]
public sealed class MoveDiskTests
{
    private const int Messages = 3;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_fault_a_node_has_the_whole_store_and_at_most_one_serves_it(bool cutsPower)
    {
        using var backup = await CreateBackupAsync();

        await DiskTrial.RepeatAsync(
            async trial =>
            {
                var (source, target, isConfirmed) = (Path.Combine(trial.Root, "a"), Path.Combine(trial.Root, "b"), false);
                await StoreFiles.RestoreAsync(new MemoryStream(backup.ToArray()), source);
                await AssertCompleteAsync(source);
                await trial.RunAsync(() => MoveAsync(source, target, () => isConfirmed = true));
                await trial.VerifyAsync(async () =>
                {
                    var record = HostingRecord.Read(source);
                    var hasMoved = StoreFiles.HasStore(target);
                    Assert.Null(record.Damage);
                    Assert.True(hasMoved || (!isConfirmed && StoreFiles.HasStore(source)), "the store is missing");
                    Assert.False(hasMoved && record.Host.IsDefault, "both nodes would serve");
                    await AssertCompleteAsync(hasMoved ? target : source);
                });
            },
            cutsPower);
    }

    private static async Task<MemoryStream> CreateBackupAsync()
    {
        await using var server = await ServerKit.StartAsync();
        var client = await server.ConnectWithTopicAsync();
        for (var number = 0; number < Messages; number++)
        {
            await client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(number));
        }

        await client.StoreOffsetAsync(IggyConsumer.Of("reader"), "s", "t", 0, 1);
        var backup = new MemoryStream();
        await using var tar = new System.Formats.Tar.TarWriter(backup, leaveOpen: true);
        await new ArchiveWriter(tar, server.Options.DataDirectory).WriteStoreAsync(server.Server.Storage, CancellationToken.None);
        return backup;
    }

    private static async Task MoveAsync(string source, string target, Action confirm)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var sending = new TcpClient { NoDelay = true };
        await sending.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var receiving = await listener.AcceptTcpClientAsync();
        await Task.WhenAll(StoreMove.ReceiveAsync(receiving.GetStream(), target, CancellationToken.None), SendAsync());

        async Task SendAsync()
        {
            await using var move = new StoreMove(sending.GetStream(), source);
            await using (var store = await OpenAsync(source))
            {
                await move.SendMessagesAsync(store, CancellationToken.None);
                await move.SendRestAsync(store, CancellationToken.None);
            }

            await move.CommitAsync(new HostingRecord(2, MemberId.Parse("b"), 1), static () => Task.CompletedTask, CancellationToken.None);
            confirm();
        }
    }

    private static async Task AssertCompleteAsync(string directory)
    {
        await using var store = await OpenAsync(directory);
        using var buffer = new WireBuffer();
        var partition = Assert.Single(Assert.Single(store.Topics).Value.Partitions);
        Assert.Equal(Messages, partition.Log.Read(0, 100, 100_000, buffer).Count);
        Assert.Equal(1ul, store.Offsets.Find(Assert.Single(store.Offsets.All()).Key));
    }

    private static Task<Storage> OpenAsync(string directory)
        => Storage.OpenAsync(new EmbeddedIggyOptions { DataDirectory = directory, Password = ServerKit.Password }, new ServerDisk(directory), null, TimeProvider.System, NullLogger.Instance);
}
