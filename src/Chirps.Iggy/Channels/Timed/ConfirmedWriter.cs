using Chirps.Channels.Backend;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Durable;
using Chirps.Node;

namespace Chirps.Channels.Timed;

/// <summary>Stores records in batches, or throws. They bypass the outbox: there, a cancellation could miss its time, and 0.6.0 would give their channel a retention. Thread-safe.</summary>
internal sealed class ConfirmedWriter : IPublishRules
{
    private static readonly long _waitingBytesMax = MemoryShare.AtMost(128 * 1024 * 1024);
    private static readonly TimeSpan _timeoutMax = TimeSpan.FromDays(1);

    private readonly ChannelBackend _backend;
    private readonly PublishBatcher _batcher;
    private long _waitingBytes;

    public ConfirmedWriter(ChannelBackend backend)
    {
        _backend = backend;
        var writer = new ChannelWriter(backend.Link, new AppendWait(backend.RequestTimeout));
        _batcher = new PublishBatcher(backend.Link, writer, this, backend.RequestTimeout, TimeProvider.System);
    }

    /// <summary>Stores a record. While the store is away, it tries again until the deadline.</summary>
    /// <exception cref="ChannelException">The store has not confirmed it.</exception>
    public async Task WriteAsync(OutgoingMessage record, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        MeshChannels.ThrowIfStopping(_backend);
        if (_backend.Link.Misconfiguration is { } misconfiguration)
        {
            throw new ChannelException(ChannelFault.NoServer, misconfiguration);
        }

        var timeout = deadline ?? _backend.RequestTimeout + (_backend.Link.AwaitsFirstMessage ? StoreLink.StartTimeout : TimeSpan.Zero);
        var waitingBytes = Interlocked.Add(ref _waitingBytes, record.Bytes);
        try
        {
            if (waitingBytes > _waitingBytesMax)
            {
                throw new ChannelException(ChannelFault.Unavailable, "it was not stored, because too many others wait for the store");
            }

            _batcher.Add(record);
            Task stored = record.Result.WaitAsync(timeout < _timeoutMax ? timeout : _timeoutMax, cancellationToken);
            await stored.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            _batcher.Withdraw([record]);
            Interlocked.Add(ref _waitingBytes, -record.Bytes);
        }

        if (record.Outcome != Outcome.Persisted)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw Explain(record);
        }
    }

    ValueTask<bool> IPublishRules.MustWaitAsync(string channel, uint? partition) => new(false);

    bool IPublishRules.Repeats(Exception failure, bool isUnknown) => failure is StoreException { IsRefusal: false } or OperationCanceledException && !_backend.IsStopping;

    void IPublishRules.Stored(string channel) => _backend.Link.Stored(channel);

    Task IPublishRules.NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown)
    {
        foreach (var message in messages)
        {
            message.Failure = failure;
        }

        _batcher.Withdraw(messages);
        return Task.CompletedTask;
    }

    private ChannelException Explain(OutgoingMessage record)
    {
        var fault = record.Failure is StoreException { IsRefusal: true } ? ChannelFault.Refused : ChannelFault.Unavailable;
        var result = record.Outcome == Outcome.Unknown ? "it is not known whether it was stored" : "it was not stored";
        var why = record.Failure?.Message ?? _backend.Link.Problem ?? "the store has not answered in time";
        return new ChannelException(fault, $"{result}: {why}", record.Failure?.InnerException);
    }
}
