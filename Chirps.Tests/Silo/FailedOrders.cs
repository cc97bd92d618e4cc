using System.Collections.Concurrent;
using System.Text;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Silo;

/// <summary>A group that has given up some orders, and handles further ones.</summary>
internal sealed class FailedOrders(SiloUnderTest silo) : IAsyncDisposable
{
    private IAsyncDisposable? _group;
    private volatile bool _isDown = true;

    public ConcurrentQueue<string> Handled { get; } = new();

    /// <summary>Makes a dead letter of each order, with the keys <c>customer-0</c> and so on. The exception quotes the order.</summary>
    public async Task FailAsync(params string[] orders)
    {
        await silo.StartDurableServerAsync();
        var channels = silo.Services.GetRequiredService<IDurableChannels>();
        _group = silo.Services.GetRequiredService<IMesh>().Consume<byte[]>("orders", "billing", Handle, new ConsumeOptions { Retry = new RetryOptions { AttemptsMax = 1 } });
        foreach (var (index, order) in orders.Index())
        {
            await channels.PublishAsync("orders", Encoding.UTF8.GetBytes(order), new PublishSettings($"customer-{index}"));
            await MeshFixture.Eventually("it is a dead letter", async () => await channels.CountDeadLettersAsync() is [var count] && count.Waiting > index);
        }

        _isDown = false;
        await MeasureAsync();
    }

    /// <summary>Does what the node does every 15 seconds.</summary>
    public Task MeasureAsync() => silo.Services.GetRequiredService<IggyBackendFactory>().Backend!.Owed!.RunOnceAsync(isComplete: true, CancellationToken.None);

    public ValueTask DisposeAsync() => _group?.DisposeAsync() ?? default;

    private ValueTask Handle(byte[] order, MeshMessage<byte[]> message, CancellationToken cancellationToken)
    {
        var text = Encoding.UTF8.GetString(order);
        Handled.Enqueue(_isDown ? throw new InvalidOperationException($"cannot charge {text}") : text);
        return default;
    }
}
