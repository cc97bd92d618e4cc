using System.Text;
using System.Text.Unicode;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Replaying;

/// <summary>The position of a replay in one partition, and the messages that it has buffered.</summary>
/// <param name="services">The services of the readers.</param>
/// <param name="channel">The channel.</param>
/// <param name="partition">The partition.</param>
/// <param name="next">The offset to start at.</param>
/// <param name="end">The offset before which the replay ends; the maximum if it follows.</param>
/// <param name="messageBytes">The average size of the messages.</param>
internal sealed class ReplayCursor(ReadServices services, string channel, uint partition, ulong next, ulong end, long messageBytes) : IDisposable
{
    private readonly PartitionCursor _cursor = new(services, channel, partition);
    private ulong _next = next;
    private bool _hasGoneBack; // whether a gap has reported that the offsets started again

    /// <summary>The average size of the messages in bytes. At least 1.</summary>
    public long MessageBytes { get; private set; } = messageBytes;

    /// <summary>The buffered messages.</summary>
    public Queue<ReplayItem> Read { get; } = new();

    /// <summary>Whether the last poll returned no messages.</summary>
    public bool IsAtEnd { get; set; }

    /// <summary>Whether the position is before the end of the replay.</summary>
    public bool HasMore => _next < end;

    /// <summary>Requests the next messages.</summary>
    public async Task PollAsync(IChannelStore store, int count, CancellationToken cancellationToken)
    {
        var hasEnd = end < ulong.MaxValue;
        if (hasEnd)
        {
            _cursor.Expect(end);
        }

        try
        {
            do
            {
                await PollOnceAsync(store, count, cancellationToken).ConfigureAwait(false);
            }
            while (Read.Count == 0 && !_cursor.IsChecked(store));
        }
        catch (StoreException exception) when (!hasEnd && exception.Fault == StoreFault.NotConnected)
        {
            // A replay that follows waits, so only the status can tell why.
            _cursor.Fail(exception);
            throw;
        }
        catch (StoreException exception) when (!hasEnd && exception.IsMissing)
        {
            // The partition may be created again. The others must not wait for that.
            _cursor.Invalidate();
        }

        if (hasEnd && HasMore && Read.Count == 0 && !_hasGoneBack)
        {
            // The primary has confirmed that it no longer has the rest.
            Skip(end);
        }

        IsAtEnd = Read.Count == 0;
    }

    public void Dispose() => _cursor.Dispose();

    /// <summary>Polls once. Returns no messages if the connection has changed since the partition was checked.</summary>
    private async Task PollOnceAsync(IChannelStore store, int count, CancellationToken cancellationToken)
    {
        var answer = await _cursor.ReadAsync(store, _next, count, cancellationToken).ConfigureAwait(false);
        if (answer.IsRestart && answer.Next >= _next)
        {
            answer = await _cursor.PollAsync(store, _next, count, cancellationToken).ConfigureAwait(false);
        }

        _cursor.Succeed();
        using var messages = answer.Messages;
        if (messages is not null)
        {
            Take(messages);
        }
        else if (answer.Next != _next)
        {
            // Missing messages after the end do not belong to this replay.
            Skip(Math.Min(answer.Next, end));
        }
    }

    private void Take(PolledMessages messages)
    {
        var bytes = 0L;
        foreach (var message in messages)
        {
            bytes += message.Payload.Length + message.UserHeaders.Length;
            MessageBytes = Math.Max(1, bytes / messages.Count);
            var first = Math.Min(message.Offset, end);
            if (first > _next)
            {
                Skip(first);
            }

            if (message.Offset >= end)
            {
                // This message was stored after the replay started.
                return;
            }

            _next = message.Offset + 1;
            Read.Enqueue(Item(message));
        }
    }

    private ReplayItem Item(in MessageView message)
    {
        DurableHeader? header = DurableCodec.TryRead(message.UserHeaders, out var read, out _) ? read : null;
        _ = DeadLetterHeaders.TryRead(message.UserHeaders, out var dead);
        return new ReplayItem((int)partition, message.Offset, IggyTime.ToInstant(message.BrokerMicroseconds), header, message.Payload.ToArray())
        {
            Dead = dead,
            ForeignHeaders = header is null ? HeadersOf(message.UserHeaders) : [],
        };
    }

    private static List<KeyValuePair<string, string>> HeadersOf(ReadOnlySpan<byte> encoded)
    {
        var headers = new List<KeyValuePair<string, string>>();
        foreach (var header in new UserHeaders(encoded))
        {
            headers.Add(new(TextOf(header.KeyKind, header.Key), TextOf(header.ValueKind, header.Value)));
        }

        return headers;

        static string TextOf(HeaderKind kind, ReadOnlySpan<byte> bytes)
            => kind is HeaderKind.Text or HeaderKind.Raw && Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : Convert.ToHexStringLower(bytes);
    }

    /// <summary>Continues at another offset, and reports the gap.</summary>
    private void Skip(ulong first)
    {
        Read.Enqueue(new ReplayItem((int)partition, first, default, null, [], new ReplayGap(_next, first, Math.Max(first, _cursor.End))));
        _hasGoneBack |= first < _next;
        _next = first;
    }
}
