using Chirps.Channels.Publishing;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Node;
using Chirps.Tests.Cluster;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

public sealed class PublishBatcherTests
{
    [Fact]
    public async Task Idle_channels_are_forgotten()
    {
        var batcher = BatcherOf(new SwitchedServer(), new Queueing());

        foreach (var number in Enumerable.Range(0, 5 * PublishBatcher.KeptChannels))
        {
            var message = MessageTo($"chirps.inbox.node-{number}");
            batcher.Add(message);
            await message.Result;
        }

        Assert.InRange(batcher.Channels, 1, PublishBatcher.KeptChannels);
    }

    [Fact]
    public async Task Messages_after_a_failed_batch_keep_their_order()
    {
        await using var neverUsed = new IggyClient(new IggyClientOptions { Port = 1, Password = "none" });
        var rules = new SlowOutbox();
        var batcher = BatcherOf(new OnePartition(neverUsed), rules);
        OutgoingMessage[] messages = [MessageTo("c"), MessageTo("c"), MessageTo("c")];

        // The first message fails. The second one, for the same partition, is slow to reach the outbox, and the third one must not overtake it.
        batcher.Add(messages[0]);
        batcher.Add(messages[1]);
        rules.FirstSend.SetException(new IOException());
        await rules.HasSecond.Task.WaitAsync(MeshFixture.WaitTimeout);
        batcher.Add(messages[2]);
        rules.SecondIsQueued.SetResult();

        await Task.WhenAll(messages.Select(message => message.Result)).WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(messages, rules.Queued);
    }

    [Fact]
    public async Task A_message_that_follows_the_receipt_of_a_failed_one_gets_its_own_attempt()
    {
        await using var neverUsed = new IggyClient(new IggyClientOptions { Port = 1, Password = "none" });
        var rules = new FailsEachSend();
        var (batcher, next) = (BatcherOf(new OnePartition(neverUsed), rules), MessageTo("chirps.inbox.a"));
        rules.AfterFirstReceipt = () => batcher.Add(next);

        batcher.Add(MessageTo("chirps.inbox.a"));
        await next.Result.WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(2, rules.Attempts);
    }

    private static PublishBatcher BatcherOf(IChannelServer server, IPublishRules rules)
        => new(new ServerSource(server), new ChannelWriter(new ServerSource(server)), rules, TimeSpan.FromMinutes(1), TimeProvider.System);

    private static OutgoingMessage MessageTo(string channel) => new(channel, new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "t", default), default);

    private sealed class OnePartition(IggyClient client) : IChannelServer
    {
        public IggyClient Client => client;

        public string Stream => "s";

        public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken = default) => ValueTask.FromResult(1);

        public void Forget(string channel)
        {
        }
    }

    /// <summary>The rules of a node whose server is away.</summary>
    private class Queueing : IPublishRules
    {
        public List<OutgoingMessage> Queued { get; } = [];

        public virtual ValueTask<bool> MustWaitAsync(string channel, uint? partition) => ValueTask.FromResult(true);

        public virtual Task NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown)
        {
            Queued.AddRange(messages);
            messages.ToList().ForEach(static message => message.Complete(Outcome.Queued));
            return Task.CompletedTask;
        }

        public void Stored(string channel)
        {
        }
    }

    private sealed class FailsEachSend : Queueing
    {
        public int Attempts { get; private set; }

        public Action? AfterFirstReceipt { get; set; }

        public override ValueTask<bool> MustWaitAsync(string channel, uint? partition) => ValueTask.FromException<bool>(new IOException($"attempt {++Attempts}"));

        public override async Task NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown)
        {
            await base.NotStoredAsync(channel, messages, failure, isUnknown);
            (var action, AfterFirstReceipt) = (AfterFirstReceipt, null);
            action?.Invoke();
        }
    }

    /// <summary>Lets the first request for the partitions pass. After the first send has failed, the server is away.</summary>
    private sealed class SlowOutbox : Queueing
    {
        public TaskCompletionSource<bool> FirstSend { get; } = new();

        public TaskCompletionSource HasSecond { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource SecondIsQueued { get; } = new();

        public override ValueTask<bool> MustWaitAsync(string channel, uint? partition) => partition is null ? new(FirstSend.Task.IsCompleted) : new(FirstSend.Task);

        public override async Task NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown)
        {
            if (Queued.Count == 1 && HasSecond.TrySetResult())
            {
                await SecondIsQueued.Task;
            }

            await base.NotStoredAsync(channel, messages, failure, isUnknown);
        }
    }
}
