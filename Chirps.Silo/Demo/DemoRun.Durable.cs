using DemoTools;

namespace Chirps.Silo.Demo;

/// <content>Durable messages: delivery to a node that was down, and a crash of the server's host.</content>
internal sealed partial class DemoRun
{
    private const string Channel = "demo";
    private const int Missed = 20;
    private const int PublishedAtOnce = 10;
    private const int EnoughAcknowledged = 50;
    private static readonly TimeSpan _publishPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan _durableTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The host of the durable server: the node that started the mesh.</summary>
    private DemoNode Host => nodes[0];

    /// <summary>Stores broadcasts while a node is down.</summary>
    /// <returns>The receipt of the first one, with its offset.</returns>
    private async Task<SendReceipt> StoreBroadcasts(DemoNode absent, CancellationToken cancellationToken)
    {
        display.Step($"{Missed} Durable broadcasts while {absent.Name} is down");
        var receipts = new List<SendReceipt>(); // the first one starts the server
        for (var number = 0; number < Missed; number++)
        {
            receipts.Add((await Host.BroadcastAsync(Topic, MessageProfile.Durable, $"missed {number}", cancellationToken)).Stored!);
        }

        return receipts.Find(receipt => receipt is not { Outcome: SendOutcome.Persisted, Offset: not null }) is { } bad
            ? throw new DemoException($"a Durable broadcast was not stored: {bad}")
            : receipts[0];
    }

    /// <summary>Waits until the subscriber of a restarted node has received the messages that were stored while the node was down.</summary>
    /// <returns>How many broadcasts it has received.</returns>
    private async Task<int> ReadUnread(DemoNode back, CancellationToken cancellationToken)
    {
        display.Step($"the subscriber of {back.Name} receives the messages it has missed");
        var unread = 0;
        await Until(
            $"the subscriber of {back.Name} has the {Missed} broadcasts that were stored while it was down",
            _durableTimeout,
            () => (unread = back.Counts.Where(count => count.Profile == MessageProfile.Durable).Sum(count => (int)count.Count)) >= Missed,
            cancellationToken);
        return unread;
    }

    /// <summary>Replays the missed broadcasts on the restarted node, from the first offset.</summary>
    /// <returns>How many broadcasts were replayed.</returns>
    private async Task<int> Replay(DemoNode back, SendReceipt first, CancellationToken cancellationToken)
    {
        display.Step($"{back.Name} replays them from offset {first.Offset}");
        await Until($"{back.Name} reaches the server", _durableTimeout, async () => (await back.ChannelsAsync(cancellationToken)).Server.Connected, cancellationToken);
        var messages = await back.ReplayAsync($"chirps.broadcast&partition={first.Partition}&from={first.Offset}", cancellationToken);
        var texts = messages.Select(message => message.Text).ToList();
        return texts.SequenceEqual(Enumerable.Range(0, Missed).Select(number => $"missed {number}"))
            ? texts.Count
            : throw new DemoException($"{back.Name} did not replay the {Missed} broadcasts in order, but {string.Join(", ", texts)}");
    }

    /// <summary>Kills and restarts the server's host while another node publishes.</summary>
    /// <returns>How many messages were acknowledged, all of which are stored.</returns>
    private async Task<int> KillHost(DemoNode publisher, CancellationToken cancellationToken)
    {
        display.Step($"killing {Host.Name}, which hosts the durable messages, while {publisher.Name} publishes");
        using var enough = new CancellationTokenSource();
        var begun = DateTimeOffset.UtcNow;
        var counts = new PublishCounts();
        var publishing = PublishAsync(publisher, counts, enough.Token, cancellationToken);
        await AcknowledgedAsync(publishing, counts, EnoughAcknowledged, cancellationToken);
        var before = Host.Seen!.Members.First(member => member.Id.Value == Host.Name).Generation;
        await Host.KillAsync(cancellationToken);
        await AcknowledgedAsync(publishing, counts, counts.Acknowledged + EnoughAcknowledged, cancellationToken);

        display.Step($"starting {Host.Name} again; {publisher.Name} sends the messages it has queued on disk");
        await Host.StartAgainAsync(cancellationToken);
        await Host.JoinAsync(publisher.Mesh, cancellationToken);
        await Host.WatchAsync(Topic);
        await Until(
            $"{publisher.Name} has emptied its outbox",
            _durableTimeout,
            async () => (await publisher.ChannelsAsync(cancellationToken)) is { Server.Connected: true, Outbox.Messages: 0 },
            cancellationToken);
        await AcknowledgedAsync(publishing, counts, counts.Acknowledged + EnoughAcknowledged, cancellationToken);
        await enough.CancelAsync();
        await publishing;
        await Until("the outbox is empty again", _durableTimeout, async () => (await publisher.ChannelsAsync(cancellationToken)).Outbox.Messages == 0, cancellationToken);
        await Until(
            $"every node sees {Host.Name} alive again",
            _joinTimeout,
            () => Running.All(node => node.Seen?.Members.Any(member => member.Id.Value == Host.Name && member.State == MemberState.Alive && member.Generation > before) == true),
            cancellationToken);

        var stored = await publisher.ReplayAsync($"{Channel}&from={begun.UtcDateTime:O}", cancellationToken);
        var distinct = stored.Select(message => message.MessageId).Distinct().Count();
        // Every acknowledged message must be stored, none twice. Messages with an unknown outcome may be stored.
        return distinct == stored.Count && distinct >= counts.Acknowledged && distinct <= counts.Acknowledged + counts.Unknown
            ? counts.Acknowledged
            : throw new DemoException($"{counts.Acknowledged} messages were acknowledged and {counts.Unknown} have an unknown outcome, but {stored.Count} are stored, {distinct} of them distinct");
    }

    private static async Task PublishAsync(DemoNode publisher, PublishCounts counts, CancellationToken enough, CancellationToken cancellationToken)
    {
        while (!enough.IsCancellationRequested)
        {
            var outcomes = await publisher.PublishAsync(Channel, PublishedAtOnce, cancellationToken);
            foreach (var (outcome, count) in outcomes)
            {
                counts.Add(outcome, count);
            }

            await Task.Delay(_publishPause, cancellationToken);
        }
    }

    private async Task AcknowledgedAsync(Task publishing, PublishCounts counts, int wanted, CancellationToken cancellationToken)
    {
        await Until($"{wanted} messages are acknowledged", _durableTimeout, () => publishing.IsCompleted || counts.Acknowledged >= wanted, cancellationToken);
        if (publishing.IsCompleted)
        {
            await publishing;
        }
    }

    /// <summary>Counts the outcomes of published messages.</summary>
    private sealed class PublishCounts
    {
        private volatile int _acknowledged;

        public int Acknowledged => _acknowledged;

        /// <summary>Messages that may be stored.</summary>
        public int Unknown { get; private set; }

        public void Add(string outcome, int count)
        {
            if (outcome is nameof(SendOutcome.Persisted) or nameof(SendOutcome.Queued))
            {
                _acknowledged += count;
            }
            else if (outcome.StartsWith(nameof(SendOutcome.Unknown), StringComparison.Ordinal))
            {
                Unknown += count;
            }
            else
            {
                throw new DemoException($"{count} messages were not accepted: {outcome}");
            }
        }
    }
}
