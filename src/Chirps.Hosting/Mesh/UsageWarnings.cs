using System.Collections.Concurrent;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Warns once of calls that succeed, but cannot do what was meant: an option that does not apply, or a topic that is mistaken for a channel. Thread-safe.</summary>
internal sealed partial class UsageWarnings(SubscriberTable subscribers, IDurableChannels channels, ILogger logger)
{
    /// <summary>A program may generate names without end. Those beyond this number are not checked.</summary>
    private const int NamesMax = 1024;

    private readonly ConcurrentDictionary<(string Call, string Name), bool> _checked = new();
    private volatile bool _isFull;

    /// <summary>Warns if an option is set for a kind of handler that does not use it.</summary>
    public void Ignore(object? value, string option, string kind, string topic)
    {
        if (value is not null && IsFirst(option, topic))
        {
            LogIgnoredOption(logger, option, kind, topic);
        }
    }

    /// <summary>Warns if a class has subscribed to the topic before.</summary>
    public void AddClass(Type type, string topic)
    {
        if (!_checked.TryAdd((type.ToString(), topic), true))
        {
            LogAddedTwice(logger, type.Name, topic);
        }
    }

    /// <summary>Records a reader that the server may not know: a replay, or a consumer that has not joined yet.</summary>
    public void NoteReader(string channel) => IsFirst(nameof(IMesh.PublishAsync), channel);

    /// <summary>Warns of a message that reached no subscriber, and whose topic is the name of a channel that this node consumes.</summary>
    public void EmittedToChannel(string topic)
    {
        if (IsFirst(nameof(IMesh.EmitAsync), topic))
        {
            LogEmittedToChannel(logger, topic);
        }
    }

    /// <summary>Warns if the caller has a transaction, which its message is not part of.</summary>
    public void PublishingAtOnce(string channel)
    {
        if (AmbientTransaction.Exists() && IsFirst(nameof(AmbientTransaction), channel))
        {
            LogOutsideTransaction(logger, channel);
        }
    }

    /// <summary>Checks in the background that a channel has a reader, if this node subscribes to a topic of that name.</summary>
    public void Published(string channel)
    {
        if (subscribers.HasSubscriberByName(channel) && IsFirst(nameof(IMesh.PublishAsync), channel))
        {
            _ = CheckReadersAsync(channel);
        }
    }

    private async Task CheckReadersAsync(string channel)
    {
        try
        {
            var readers = await channels.LagAsync(channel, consumers: null, CancellationToken.None).ConfigureAwait(false);
            if (readers.Count == 0)
            {
                LogPublishedToTopic(logger, channel);
            }
        }
        catch (ChannelException exception) when (exception.Fault != ChannelFault.Refused)
        {
            _checked.TryRemove((nameof(IMesh.PublishAsync), channel), out _); // the next message checks again
        }
        catch (ChannelException)
        {
            // This user of the server may not list readers.
        }
    }

    private bool IsFirst(string call, string name)
    {
        if (_isFull || _checked.ContainsKey((call, name)) || !_checked.TryAdd((call, name), true))
        {
            return false;
        }

        _isFull = _checked.Count >= NamesMax;
        return true;
    }

    [LoggerMessage(2730, LogLevel.Warning, "SubscribeOptions.{Option} has no effect on the {Kind} of {Topic}")]
    private static partial void LogIgnoredOption(ILogger logger, string option, string kind, string topic);

    [LoggerMessage(2731, LogLevel.Warning, "EmitAsync found no subscriber of topic {Topic}. This node consumes a channel of that name, which only PublishAsync reaches")]
    private static partial void LogEmittedToChannel(ILogger logger, string topic);

    [LoggerMessage(2732, LogLevel.Warning, "PublishAsync stored a message in channel {Channel}, which has no reader. This node subscribes to a topic of that name: use EmitAsync to reach it")]
    private static partial void LogPublishedToTopic(ILogger logger, string channel);

    [LoggerMessage(2735, LogLevel.Warning, "AddSubscriber was called again for {ClassName} and topic {Topic}, so that class gets each message once for each call")]
    private static partial void LogAddedTwice(ILogger logger, string className, string topic);

    [LoggerMessage(2737, LogLevel.Warning, "PublishAsync to channel {Channel} is not part of the TransactionScope around it, so its message is delivered even after a rollback")]
    private static partial void LogOutsideTransaction(ILogger logger, string channel);
}
