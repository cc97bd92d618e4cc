using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

// <sample>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Order))]
internal sealed partial class Messages : JsonSerializerContext;
// </sample>

/// <summary>The examples of docs/reference/programming.md and serialization.md.</summary>
internal static class MeshExample
{
    public static void Configure(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddSingleton<IMeshSerializer>(new JsonMeshSerializer(new JsonSerializerOptions { PropertyNamingPolicy = null }));   // for all topics
        builder.Services.AddKeyedSingleton<IMeshSerializer, PackedOrders>("orders");                                                         // for one topic
        // </sample>
    }

    public static void ConfigureTrimmed(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddSingleton<IMeshSerializer>(new JsonMeshSerializer(Messages.Default.Options));
        // </sample>
    }

    public static async Task SendAsync(IMesh mesh, NodeId member, Order order, Shelf shelf)
    {
        // <sample>
        // On the receiving node
        using var orders = mesh.Subscribe<Order>("orders", async (order, message, stop) =>
        {
            await shelf.ReserveAsync(order, stop);
            Console.WriteLine($"reserved for {message.From}");
        });

        // On the sending node
        var receipt = await mesh.SendToAsync(member, order, MessageProfile.Control, "orders");
        if (!receipt.IsAccepted)
        {
            Console.WriteLine($"{receipt.Outcome}: {receipt.Reason}");
        }
        // </sample>
    }

    public static async Task WatchAsync(IMesh mesh, CancellationToken stop)
    {
        // <sample>
        await mesh.SetStateAsync("shard", "7", cancellationToken: stop);         // a key-value of this node

        foreach (var member in mesh.Members)
        {
            var shard = mesh.TryGetState<string>(member.Id, "shard", out var value) ? value : "unknown";
            Console.WriteLine($"{member.Id} is {member.State}, its shard is {shard}");
        }

        await foreach (var change in mesh.WatchMembershipAsync(stop))
        {
            Console.WriteLine($"{change.Member.Id} is now {change.Member.State}");
        }
        // </sample>
    }

    public static async Task<Reserved[]> AskAsync(IMesh mesh, NodeId member, Order order, Shelf shelf)
    {
        // <sample>
        using var stock = mesh.Respond<Order, Reserved>("stock", (order, message, canceled) => shelf.ReserveAsync(order, canceled), new SubscribeOptions { Concurrency = 64 });

        var reserved = await mesh.RequestAsync<Order, Reserved>(member, order, "stock");       // asks this member
        var anyone = await mesh.RequestAnyAsync<Order, Reserved>("stock", order);              // asks a nearby member that answers "stock"
        // </sample>
        return [reserved, anyone];
    }

    internal sealed record Reserved(string By);

    internal sealed class Shelf(string name)
    {
        public ValueTask<Reserved> ReserveAsync(Order order, CancellationToken canceled)
        {
            canceled.ThrowIfCancellationRequested();
            return ValueTask.FromResult(new Reserved($"{name} for {order.Customer}"));
        }
    }

    private sealed class PackedOrders : IMeshSerializer
    {
        public void Write<T>(T value, IBufferWriter<byte> output) => throw new NotSupportedException();

        public T Read<T>(ReadOnlySpan<byte> bytes) => throw new NotSupportedException();
    }
}
