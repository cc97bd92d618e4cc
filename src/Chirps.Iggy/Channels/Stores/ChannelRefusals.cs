using System.Collections.Concurrent;
using Chirps.Channels.Monitoring;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Stores;

/// <summary>The channels to which a store accepts no messages, with the reasons. Logs those that last. Thread-safe.</summary>
internal sealed partial class ChannelRefusals(TimeProvider time, ILogger log)
{
    private const int ChannelsMax = 1000;

    /// <summary>How long a refusal is shown if no later message goes to its channel. Queued messages are sent again sooner.</summary>
    private static readonly TimeSpan _ageMax = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, Refusal> _refusals = new(StringComparer.Ordinal);

    public void Add(string channel, StoreException failure)
    {
        var now = time.GetTimestamp();
        foreach (var old in _refusals.Where(one => !IsCurrent(one.Value)))
        {
            _refusals.TryRemove(old);
        }

        var known = _refusals.GetValueOrDefault(channel);
        if (known is null && _refusals.Count >= ChannelsMax)
        {
            return;
        }

        // Final rejections are logged with their messages.
        var isLasting = known is not null && !failure.IsFinal && time.GetElapsedTime(known.Since) >= DurableProblem.SilenceTime;
        _refusals[channel] = new Refusal(failure.Message, known?.Since ?? now, now, isLasting || known?.IsLogged == true);
        if (isLasting && !known!.IsLogged)
        {
            LogNotAccepted(log, channel, failure.Message);
        }
    }

    public void Clear(string channel)
    {
        if (!_refusals.IsEmpty)
        {
            _refusals.TryRemove(channel, out _);
        }
    }

    /// <summary>Returns one of them as text for operators; <see langword="null"/> if there is none.</summary>
    public string? Explain(string? address)
        => _refusals.FirstOrDefault(one => IsCurrent(one.Value)) is { Key: { } channel, Value: var refusal }
            ? $"the durable server at {address} accepts no messages to channel {channel}: {refusal.Why}"
            : null;

    private bool IsCurrent(Refusal refusal) => time.GetElapsedTime(refusal.At) < _ageMax;

    [LoggerMessage(3206, LogLevel.Warning, "The server accepts no messages to channel {Channel}, so they wait in the outbox: {Why}")]
    private static partial void LogNotAccepted(ILogger logger, string channel, string why);

    /// <summary>Why the store has refused messages, since when, and when last.</summary>
    private sealed record Refusal(string Why, long Since, long At, bool IsLogged);
}
