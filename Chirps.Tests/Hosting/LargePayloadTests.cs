using System.Collections.Concurrent;
using System.Net;
using System.Runtime.InteropServices;
using Chirps.Node;
using Chirps.Tests.Node;
using Chirps.Tests.Quic;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

/// <summary>Messages of several packets pass through buffers that are reused.</summary>
public sealed class LargePayloadTests : IAsyncLifetime
{
    private const int QueueBytes = 1024 * 1024;

    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_frozen_subscriber_gets_a_full_queue_that_holds_little_more_memory_than_its_limit()
    {
        var host = await _hosts.StartHostAsync("a", configure: static options => options.Limits.SubscriberQueueBytes = QueueBytes);
        var meshes = await _hosts.StartAsync("b");
        using var frozen = host.Services.GetRequiredService<IMeshNode>().Subscribe("t");
        var sent = Enumerable.Range(0, 64).Select(static number => Payload(number, QueueBytes / 64)).ToList();

        foreach (var payload in sent)
        {
            (await meshes[1].SendToAsync(meshes[0].Self.Id, payload, MessageProfile.Control, "t")).EnsureAccepted();
        }

        var waiting = await frozen.Messages.ReadAllAsync().Take(sent.Count).ToListAsync();
        Assert.All(waiting, (message, index) => Assert.Equal(sent[index], message.Payload.ToArray()));
        Assert.InRange(waiting.Sum(static message => MemoryMarshal.TryGetArray(message.Payload, out var held) ? held.Array!.Length : 0), QueueBytes, QueueBytes * 1.2);
        waiting.ForEach(static message => message.Dispose());
    }

    [Fact]
    public async Task Requests_keep_their_bytes_while_they_fill_half_of_the_queue_of_a_busy_responder()
    {
        await _hosts.StartHostAsync("a", configure: static options => options.Limits.SubscriberQueueBytes = QueueBytes);
        var meshes = await _hosts.StartAsync("b");
        var queued = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var subscriber = meshes[0].Subscribe<string>("echo", (_, _, _) =>
        {
            queued.SetResult();
            return default;
        });
        using var responder = meshes[0].Respond<byte[], byte[]>("echo", async (request, _, stop) =>
        {
            await queued.Task.WaitAsync(stop);
            return request;
        });
        var sent = Enumerable.Range(0, 32).Select(static number => Payload(number, QueueBytes / 64)).ToList();

        var replies = sent.ConvertAll(request => meshes[1].RequestAsync<byte[], byte[]>(meshes[0].Self.Id, request, "echo", MeshFixture.WaitTimeout));

        // A message follows the requests of its topic on their lane.
        (await meshes[1].SendToAsync(meshes[0].Self.Id, "all are sent", MessageProfile.Control, "echo")).EnsureAccepted();

        Assert.All(await Task.WhenAll(replies), (reply, index) => Assert.Equal(sent[index], reply));
    }

    [Fact]
    public async Task Requests_keep_their_bytes_while_packets_are_lost_and_callers_cancel_and_reuse_their_arrays()
    {
        var port = FreePort.Take();
        using var relay = new LossyRelay(new IPEndPoint(IPAddress.Loopback, port), loss: 0.02, seed: 7, largest: 1452);
        await _hosts.StartHostAsync("a", configure: options =>
            (options.Mesh.ListenAddress, options.Mesh.AdvertiseAddress, options.Limits.SubscriberQueueBytes) = ($"127.0.0.1:{port}", relay.EndPoint.ToString(), QueueBytes));
        var meshes = await _hosts.StartAsync("b");
        using var responder = meshes[0].Respond<byte[], byte[]>("echo", static (request, _, _) => ValueTask.FromResult(request));
        using var cancellation = new CancellationTokenSource();
        await Ask(0, default);

        var canceled = Enumerable.Range(0, 20).Select(number => Ask(number, cancellation.Token)).ToList();
        await cancellation.CancelAsync();
        var replies = await Task.WhenAll(Enumerable.Range(20, 40).Select(number => Ask(number, default)));
        await ((Task)Task.WhenAll(canceled)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Assert.All(replies, static (reply, index) => Assert.Equal(Payload(20 + index, 9000), reply));

        Task<byte[]> Ask(int number, CancellationToken token)
        {
            var request = Payload(number, 9000);
            var reply = meshes[1].RequestAsync<byte[], byte[]>(meshes[0].Self.Id, request, "echo", MeshFixture.WaitTimeout, token);
            Array.Clear(request);
            return reply;
        }
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task A_consumer_of_a_backlog_can_keep_or_change_its_arrays_and_retries_and_dead_letters_have_the_original_bytes()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await MeshFixture.Eventually("the store is reached", async () => (await mesh.PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
        var sent = Enumerable.Range(0, 800).Select(static number => Payload(number, 16_000 - number)).ToList();
        await Task.WhenAll(sent.Select(payload => mesh.PublishAsync("jobs", payload, new SendOptions { OrderingKey = "k" }).AsTask()));
        var (kept, givenUp) = (new ConcurrentQueue<byte[]>(), ReadOnlyMemory<byte>.Empty);
        var options = new ConsumeOptions { Retry = new RetryOptions { FirstPause = TimeSpan.FromMilliseconds(1), AttemptsMax = 2 }, OnError = (message, _) => givenUp = message.Payload };

        await using var consumer = mesh.Consume<byte[]>("jobs", "workers", (bytes, message, _) =>
        {
            if (bytes.Length == sent[0].Length || (bytes.Length == sent[400].Length && message.Attempt == 1))
            {
                Array.Clear(bytes);
                throw new InvalidOperationException();
            }

            kept.Enqueue(bytes);
            return default;
        }, options);
        await MeshFixture.Eventually("all but the first are handled", () => kept.Count == sent.Count - 1);

        Assert.All(kept, (bytes, index) => Assert.Equal(sent[index + 1], bytes));
        Assert.Equal(sent[0], givenUp.ToArray());
        Assert.Equal(sent[0], (await mesh.ReplayAsync<byte[]>("jobs.dead").SingleAsync()).Value);
    }

    private static byte[] Payload(int number, int length)
    {
        var bytes = new byte[length];
        new Random(number).NextBytes(bytes);
        return bytes;
    }
}
