using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Publishes to channels through the same batcher as the node, but without an outbox, so that the caller learns whether the server has stored everything.
/// On a node, it waits out a restart of the store. Any thread.
/// </summary>
internal sealed class DurableWriter : IPublishRules
{
    /// <summary>How long to wait for one answer of the server.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    /// <summary>How long publishers wait in any case. In a stopping silo they wait no longer, because the store's host may have stopped for good.</summary>
    private static readonly TimeSpan _shortestWait = TimeSpan.FromSeconds(10);

    private readonly DurableStreamOptions _options;
    private readonly PublishBatcher _batcher;
    private readonly MessageClock _clock;
    private readonly NodeSource? _node;
    private readonly TimeSpan _furtherWait;
    private readonly CancellationToken _stopping;

    /// <param name="options">The store.</param>
    /// <param name="services">The services of the silo, for its response timeout and its stop.</param>
    public DurableWriter(DurableStreamOptions options, IServiceProvider? services = null)
    {
        (_options, _node) = (options, options.Source as NodeSource);
        _clock = new MessageClock(options.Time);
        _batcher = new PublishBatcher(options.Source, new ChannelWriter(options.Source, new AppendWait(_timeout, AwaitsConnection: _node is null)), this, _timeout, TimeProvider.System);
        _stopping = services?.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;

        // Ends before Orleans gives up the publishing grain call, so that its caller gets the cause.
        var response = (services?.GetService<IOptions<SiloMessagingOptions>>()?.Value ?? new()).ResponseTimeout;
        _furtherWait = TimeSpan.FromSeconds(Math.Clamp(response.TotalSeconds - 2 - _shortestWait.TotalSeconds, 0, TimeSpan.SecondsPerHour));
    }

    /// <summary>Stores messages. Completes when the server has confirmed them.</summary>
    /// <exception cref="ArgumentException">A name or key is empty or too long; nothing was stored.</exception>
    /// <exception cref="DurablePublishException">Not all messages were stored, or that is unknown.</exception>
    public async Task WriteAsync(string channel, IReadOnlyList<DurableEntry> entries)
    {
        // Throws if a name is too long, before any of the messages is sent.
        var messages = new OutgoingMessage[entries.Count];
        for (var index = 0; index < messages.Length; index++)
        {
            messages[index] = ToOutgoing(channel, entries[index]);
        }

        foreach (var message in messages)
        {
            _batcher.Add(message);
        }

        Task ended = messages is [var single] ? single.Result : Task.WhenAll(messages.Select(static message => message.Result));
        await ended.WaitAsync(_shortestWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ended.IsCompleted)
        {
            await ended.WaitAsync(_furtherWait, _stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _batcher.Withdraw(messages);
        }

        var stored = messages.Count(static message => message.Outcome == Outcome.Persisted);
        if (stored < messages.Length)
        {
            var failure = messages.Select(message => message.Failure).OfType<Exception>().FirstOrDefault();
            var cause = failure is null or OperationCanceledException ? ExplainSilence() : failure.Message;
            var isUnknown = messages.Any(static message => message.Outcome == Outcome.Unknown);
            var verdict = isUnknown ? "were not confirmed to be stored" : "were not stored";
            throw new DurablePublishException($"{messages.Length - stored} of {messages.Length} messages for channel {channel} {verdict}: {cause}", stored > 0 || isUnknown);
        }
    }

    /// <summary>Gives other work that needs the store as much time as a publisher has.</summary>
    /// <param name="work">The work.</param>
    /// <param name="explain">Gets the reason why the store is silent, and returns the exception for a timeout.</param>
    public async Task WaitAsync(Func<CancellationToken, Task> work, Func<string, Exception> explain)
    {
        using var limit = new CancellationTokenSource(_shortestWait + _furtherWait);
        using var stop = _stopping.Register(() => limit.CancelAfter(_shortestWait));
        try
        {
            await work(limit.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            throw explain(ExplainSilence());
        }
    }

    ValueTask<bool> IPublishRules.MustWaitAsync(string channel, uint? partition) => ValueTask.FromResult(false);

    /// <summary>The embedded server and PostgreSQL store an id once, so an uncertain write can be repeated there.</summary>
    bool IPublishRules.Repeats(Exception failure, bool isUnknown)
        => failure is StoreException { IsAnswer: false } or OperationCanceledException
            && _node?.Backend is { IsStopping: false, Link: { Misconfiguration: null } link }
            && (!isUnknown || !link.IsConfigured || link.MayRepeatUnknown);

    void IPublishRules.Stored(string channel)
    {
        // Readers of streams check the server themselves.
    }

    Task IPublishRules.NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown)
    {
        if (_node?.Backend?.Link.Misconfiguration is { } misconfiguration)
        {
            failure = new StoreException(StoreFault.NotConnected, misconfiguration);
        }

        foreach (var message in messages)
        {
            message.Failure = failure;
        }

        _batcher.Withdraw(messages);
        return Task.CompletedTask;
    }

    private string ExplainSilence() => _node?.Backend?.Link switch
    {
        { Host: { IsDefault: false } host } => $"Node {host}, which stores the durable messages, did not answer in time.",
        { Address: { } address } => $"The store of durable messages at {address} did not answer in time.",
        { Problem: { } problem } => problem,
        _ => "The durable server did not answer in time.",
    };

    private OutgoingMessage ToOutgoing(string channel, DurableEntry entry)
    {
        var id = _options.Source.MessageIdFor(entry.MessageId);
        var header = new DurableHeader(id, _options.Node(), entry.Topic ?? channel, _clock.Next(), default, entry.Key) { Headers = entry.Headers.ToBlock() };
        return new OutgoingMessage(channel, header, entry.Payload) { HasChosenId = entry.MessageId != Guid.Empty };
    }
}
