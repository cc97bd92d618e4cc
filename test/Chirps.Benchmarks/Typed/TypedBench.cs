using System.Buffers;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Benchmarks.Loopback;
using Chirps.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Benchmarks.Typed;

/// <summary>The rate of small typed messages between two nodes of one process, with the default serializer and with plain web defaults that check nothing.</summary>
internal static class TypedBench
{
    private const int WarmUpRounds = 8;
    private const int MeasuredRounds = 41;
    private const int Batch = 1000;

    private static readonly TimeSpan _round = TimeSpan.FromMilliseconds(120);

    public static async Task<int> RunAsync()
    {
        var directory = Directory.CreateTempSubdirectory("chirps-typed-");
        try
        {
            await using var first = await StartAsync(directory.FullName, "sender", []);
            await using var second = await StartAsync(directory.FullName, "receiver", [first.Mesh.Self.Address]);
            await first.Mesh.WatchMembershipAsync(withCurrent: true).FirstAsync(change => change.Member.Id == second.Mesh.Self.Id);

            Console.WriteLine($"Messages a second, medians of {MeasuredRounds} alternating rounds\n\n| message | default | web defaults | ratio | middle half of the ratios |\n|---|---|---|---|---|");
            await CompareAsync("record", new Order("green tea", 2, 4.5m), first.Mesh, second.Mesh);
            await CompareAsync("nested records", new Basket(17, [new("green tea", 2, 4.5m), new("cup", 1, 8m)]), first.Mesh, second.Mesh);
            await CompareAsync<ShopEvent>("polymorphic", new Paid(17, 17.5m), first.Mesh, second.Mesh);
            return 0;
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static async Task<RunningNode> StartAsync(string directory, string name, string[] seeds)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddChirps(new ConfigurationManager(), options
            => (options.Mesh.NodeId, options.Mesh.ListenAddress, options.Mesh.DataDirectory, options.Mesh.Seeds.Nodes) = (name, "127.0.0.1:0", directory, seeds));

        // Both are registered for a topic, so that finding them costs the same.
        builder.Services.AddKeyedSingleton<IMeshSerializer>("whole", new JsonMeshSerializer());
        builder.Services.AddKeyedSingleton<IMeshSerializer>("plain", new WebDefaults());
        var host = builder.Build();
        await host.StartAsync();
        return new RunningNode(host, host.Services.GetRequiredService<IMesh>());
    }

    private static async Task CompareAsync<T>(string name, T message, IMesh sender, IMesh receiver)
    {
        Func<Task<double>>[] cases = [() => RateAsync("whole", message, sender, receiver), () => RateAsync("plain", message, sender, receiver)];
        await Rounds.TakeTurns(cases, WarmUpRounds);
        var rates = await Rounds.TakeTurns(cases, MeasuredRounds);
        var ratios = rates[0].Zip(rates[1], static (whole, plain) => whole / plain).Order().ToArray();
        Console.WriteLine(
            $"| {name} | {Rounds.Median(rates[0]):N0} | {Rounds.Median(rates[1]):N0} | {Rounds.Median(ratios):F3} | {ratios[MeasuredRounds / 4]:F2} to {ratios[3 * MeasuredRounds / 4]:F2} |");
    }

    /// <summary>Counts messages that were handled, because a receipt arrives before its message is deserialized.</summary>
    private static async Task<double> RateAsync<T>(string topic, T message, IMesh sender, IMesh receiver)
    {
        using var batchHandled = new SemaphoreSlim(0);
        var (handled, target, receipts) = (0, receiver.Self.Id, new ValueTask<SendReceipt>[Batch]);
        await using var subscription = receiver.Subscribe<T>(topic, Count, new SubscribeOptions { Capacity = 2 * Batch });
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < _round)
        {
            for (var index = 0; index < Batch; index++)
            {
#pragma warning disable CA2012 // awaited after the batch
                receipts[index] = sender.SendToAsync(target, message, MessageProfile.Control, topic);
#pragma warning restore CA2012
            }

            foreach (var receipt in receipts)
            {
                (await receipt).EnsureAccepted();
            }

            await batchHandled.WaitAsync();
        }

        return handled / clock.Elapsed.TotalSeconds;

        ValueTask Count(T value, MeshMessage<T> received, CancellationToken cancellationToken)
        {
            handled++;
            if (handled % Batch == 0)
            {
                batchHandled.Release();
            }

            return default;
        }
    }

    private sealed record RunningNode(IHost Host, IMesh Mesh) : IAsyncDisposable
    {
        public ValueTask DisposeAsync() => ((IAsyncDisposable)Host).DisposeAsync();
    }

#pragma warning disable CA1852 // most records of users are not sealed, which costs a check of the run-time type
    private record Order(string Item, int Count, decimal Price);

    private record Basket(int Customer, Order[] Orders);

    [JsonDerivedType(typeof(Paid), "paid")]
    private abstract record ShopEvent;

    private record Paid(int Customer, decimal Amount) : ShopEvent;
#pragma warning restore CA1852

    /// <summary>The default serializer of version 0.4.0.</summary>
    private sealed class WebDefaults : IMeshSerializer
    {
        [ThreadStatic]
        private static Utf8JsonWriter? _writer;

        private readonly JsonSerializerOptions _options = JsonSerializerOptions.Web;

        public void Write<T>(T value, IBufferWriter<byte> output)
        {
            var writer = _writer ??= new Utf8JsonWriter(output);
            _writer = null;
            writer.Reset(output);
            JsonSerializer.Serialize(writer, value, _options);
            writer.Flush();
            writer.Reset(Stream.Null);
            _writer = writer;
        }

        public T Read<T>(ReadOnlySpan<byte> bytes) => JsonSerializer.Deserialize<T>(bytes, _options)!;
    }
}
