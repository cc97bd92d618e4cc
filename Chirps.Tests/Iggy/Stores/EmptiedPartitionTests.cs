using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Stores;

/// <summary>A partition is emptied and grows again while the write of a reader's progress is on its way to the server.</summary>
public sealed class EmptiedPartitionTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_former_progress_does_not_stay_in_the_partition(bool isEmbedded)
    {
        await using var kit = await ServerKit.StartAsync();
        await using var proxy = new FaultyServer(kit);
        await using var client = new IggyClient(IggyClientOptions.FromUrl(proxy.Url));
        var direct = new IggyStore(kit.ConnectEmbedded(), "s");
        await direct.EnsureAsync("orders", new ChannelLayout(1, TimeSpan.Zero), default);
        await AppendAsync(1, 2);
        var read = await direct.MarkAtAsync("orders", 0, 1, default);
        var isWritten = false;
        proxy.Rule = (command, _) => command switch
        {
            IggyCommand.GetClusterMetadata when !isEmbedded => IggyStatus.FeatureUnavailable,
            IggyCommand.StoreConsumerOffset => Task.Run(ReplaceAsync).Result,

            // With the embedded server, the reader may crash right after its write.
            _ => isEmbedded && isWritten ? IggyStatus.Unauthorized : IggyStatus.Ok,
        };

        var refusal = await Assert.ThrowsAsync<StoreException>(() => new IggyStore(client, "s").StoreProgressAsync("orders", 0, "billing", 2, read, default));

        Assert.Equal((StoreFault.NoSuchOffset, isEmbedded, true), (refusal.Fault, client.IsEmbedded, isWritten));
        Assert.Null(await direct.LoadProgressAsync("orders", 0, "billing", default));

        async Task AppendAsync(params int[] numbers) => (await new ChannelWriter(new FixedSource(direct)).WriteAsync("orders", 0, Array.ConvertAll(numbers, ServerKit.Message))).EnsureStored();

        async Task<IggyStatus> ReplaceAsync()
        {
            await direct.EmptyAsync("orders", default);
            await AppendAsync(3, 4, 5);
            isWritten = true;
            return IggyStatus.Ok;
        }
    }
}
