// A program as users wrote it against 0.2.0. This file is never edited: when it no longer compiles, the library is wrong.
using System.Buffers;
using System.Text.Json;
using Chirps;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Jobs;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddChirps(builder.Configuration, options =>
{
    options.Limits.SubscriberQueueBytes = 1 << 20;
    options.Backends.Iggy.Retention = TimeSpan.FromDays(1);
});
builder.Services.AddSingleton<IMeshSerializer>(new JsonMeshSerializer(new JsonSerializerOptions(JsonSerializerDefaults.Web)));
builder.Services.AddKeyedSingleton<IMeshSerializer, Numbers>("numbers");
builder.Services.AddHealthChecks().AddChirps();
var app = builder.Build();
app.MapChirps();
app.MapHealthChecks("/health");
await app.StartAsync();

await new Worker(app.Services.GetRequiredService<IMesh>(), Console.WriteLine).RunAsync(CancellationToken.None);
await StoreAsync(app.Services.GetRequiredService<IDurableChannels>(), app.Services.GetRequiredService<IMeshNode>());

using var http = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };
Console.WriteLine($"health: {await http.GetStringAsync("/health")}");
Console.WriteLine($"member: {JsonDocument.Parse(await http.GetStringAsync("/chirps/membership")).RootElement.GetProperty("members")[0].GetProperty("state")}");
await app.StopAsync();

static async Task StoreAsync(IDurableChannels channels, IMeshNode node)
{
    if (channels.Status is { Problem: { } problem, Caveat: null })
    {
        Console.WriteLine(problem);
    }

    using var subscription = node.Subscribe("stored");
    var sent = await node.SendAsync(node.Membership.Self.Id, "tea"u8.ToArray(), Profile.Durable, "stored", new SendSettings { ContinuesInline = true });
    await foreach (var message in subscription.ReadAllAsync())
    {
        using (message)
        {
            Console.WriteLine($"{sent.Outcome is Outcome.Persisted or Outcome.Queued}: {message.Payload.Length} {message.IsBroadcast} {subscription.Gaps.TryRead(out MessageGap _)}");
        }

        break;
    }
}

namespace Jobs
{
    public sealed record Job(string Name, int Size);

    public sealed record Done(string Name, NodeId By);

    public sealed class Worker(IMesh mesh, Action<string> print)
    {
        public async Task RunAsync(CancellationToken stop)
        {
            await mesh.Joined.WaitAsync(stop);
            await using var worker = mesh.Respond<Job, Done>("work", (job, message, cancelled) => job.Size < 0
                ? throw new ArgumentOutOfRangeException(nameof(job))
                : ValueTask.FromResult(new Done(job.Name, message.From)), new SubscribeOptions { Concurrency = 4, Capacity = 100 });
            var heard = new TaskCompletionSource<MeshMessage<Job>>();
            using IMeshSubscription jobs = mesh.Subscribe<Job>("jobs", (job, message, _) =>
            {
                heard.TrySetResult(message);
                return default;
            }, new SubscribeOptions { OnError = (message, error) => print($"{message.Topic}: {error.Message}") });

            Done done = await mesh.RequestAsync<Job, Done>(mesh.Self.Id, new Job("tea", 1), "work", TimeSpan.FromSeconds(20), stop);
            print($"done: {done.Name} by {done.By}");
            try
            {
                await mesh.RequestAsync<Job, Done>(mesh.Self.Id, new Job("tea", -1), "work", cancellationToken: stop);
            }
            catch (MeshRequestException failure) when (failure is { Failure: MeshRequestFailure.HandlerFailed, MayHaveBeenHandled: true })
            {
                print($"failed: {failure.HandlerError}");
            }

            SendReceipt receipt = await mesh.SendToAsync(mesh.Self.Id, new Job("milk", 2), MessageProfile.Control, jobs.Topic, new SendOptions(Lane: MessageLane.Urgent), stop);
            var (from, topic, _, _, value, isBroadcast) = await heard.Task.WaitAsync(stop);
            print($"{receipt.Outcome}: {from} {topic} {value.Name} {isBroadcast}");

            BroadcastReceipt all = await mesh.BroadcastAsync(7, MessageProfile.Ephemeral, "numbers", cancellationToken: stop);
            StateOutcome written = await mesh.SetStateAsync("load", new Job("x", 3), TimeSpan.FromMinutes(1), stop);
            print($"{all.Members.Count} others, {written}, {(mesh.TryGetState(mesh.Self.Id, "load", out Job? load) ? load?.Size : 0)}, {mesh.StateOf(mesh.Self.Id).Count > 0}");
            print($"{await mesh.DeleteStateAsync("load", stop)}, {mesh.Members.Count(member => member.State == MemberState.Alive)} alive");
        }

        public async Task FollowAsync(CancellationToken stop)
        {
            await foreach (var message in mesh.SubscribeAsync<Job>("jobs", stop)) { print($"{message.From}: {message.Value.Name}"); }
            await foreach (var change in mesh.WatchMembershipAsync(stop)) { print($"{change.Member.Id} is {change.Member.State}, says {change.Observer}"); }
            await foreach (var change in mesh.WatchStateAsync("load", stop)) { print($"{change.Owner} {change.Kind}"); }
            await mesh.RequestAnyAsync<Job, Done>("work", new Job("tea", 1), cancellationToken: stop);
            await mesh.JoinAsync(["127.0.0.1:42000"], stop);
            await mesh.LeaveAsync(stop);
        }
    }

    /// <summary>A serializer for one topic.</summary>
    public sealed class Numbers : IMeshSerializer
    {
        public void Write<T>(T value, IBufferWriter<byte> output) => JsonSerializer.Serialize(new Utf8JsonWriter(output), value);

        public T Read<T>(ReadOnlySpan<byte> bytes) => JsonSerializer.Deserialize<T>(bytes)!;
    }
}
