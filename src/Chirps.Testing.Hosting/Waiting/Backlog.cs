using Chirps.Hosting;
using Chirps.Iggy.Durable;

namespace Chirps.Testing;

/// <summary>One look at the messages that the consumers of some nodes have not handled yet.</summary>
internal sealed class Backlog
{
    /// <summary>A text for each place where messages wait.</summary>
    public List<string> Waiting { get; } = [];

    /// <summary>For each group, the number of messages that its channel has got so far.</summary>
    public HashSet<(string Channel, string Group, long Stored)> Ends { get; } = [];

    /// <summary>Looks at the places in the order in which a message passes them, so that one that moves meanwhile is seen.</summary>
    /// <exception cref="InvalidOperationException">A consumed channel has a dead letter.</exception>
    public static async Task<Backlog> ReadAsync(Mesh[] nodes, CancellationToken cancellationToken)
    {
        var backlog = new Backlog();
        var queuing = nodes.Where(static node => node.Channels.Status.Outbox.Messages > 0);
        backlog.Waiting.AddRange(queuing.Select(static node => $"messages in the outbox of {node.Self.Id} ({node.Channels.Status.Problem ?? "they are being sent"})"));
        try
        {
            await backlog.ReadStoreAsync(nodes, cancellationToken).ConfigureAwait(false);
        }
        catch (ChannelException failure)
        {
            backlog.Waiting.Add($"the store cannot be read ({failure.Message})");
        }

        return backlog;
    }

    private static async Task ThrowIfDeadLetterAsync(IDurableChannels channels, string channel, CancellationToken cancellationToken)
    {
        var dead = $"{channel}.dead";
        if (await channels.FindAsync(dead, cancellationToken).ConfigureAwait(false) is not null
            && await channels.ListDeadLettersAsync(dead, filter: null, cancellationToken).FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false) is { } letter)
        {
            throw new InvalidOperationException($"Message {letter.MessageId} of channel '{channel}' is a dead letter of '{letter.Reader}': {letter.StackTrace ?? letter.Error}");
        }
    }

    private async Task ReadStoreAsync(Mesh[] nodes, CancellationToken cancellationToken)
    {
        foreach (var node in nodes)
        {
            if (await node.HasPendingAsync(cancellationToken).ConfigureAwait(false))
            {
                Waiting.Add("messages of committed transactions, which are not in their channels yet");
                break;
            }
        }

        if (nodes.Length > 0 && await nodes[0].HasDueAsync(cancellationToken).ConfigureAwait(false))
        {
            Waiting.Add("delayed messages that are due");
        }

        var consumers = nodes.SelectMany(static node => node.Groups.Select(name => (node.Channels, Name: name))).DistinctBy(static consumer => consumer.Name);
        foreach (var (channels, (channel, group)) in consumers)
        {
            await ReadGroupAsync(channels, channel, group, cancellationToken).ConfigureAwait(false);

            // A dead letter is stored before the progress that passes it.
            await ThrowIfDeadLetterAsync(channels, channel, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task ReadGroupAsync(IDurableChannels channels, string channel, string group, CancellationToken cancellationToken)
    {
        if (await channels.FindAsync(channel, cancellationToken).ConfigureAwait(false) is null)
        {
            return;
        }

        var lag = (await channels.LagAsync(channel, [group], cancellationToken).ConfigureAwait(false))[0];
        Ends.Add((channel, group, lag.Partitions.Sum(static partition => (long)partition.NextOffset)));
        if (lag.Lag > 0)
        {
            var state = lag.IsPaused ? ", which is paused" : "";
            Waiting.Add($"{lag.Lag} of channel '{channel}' for group '{group}'{state}");
        }
    }
}
