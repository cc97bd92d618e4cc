using Chirps.Channels.Backend;
using Chirps.Channels.Replaying;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.DeadLetters;

/// <summary>The ids of the dead letters of one channel that were resent or discarded. They have a reserved channel. All methods throw <see cref="StoreException"/> if the store fails.</summary>
internal sealed class SettledLetters(ChannelBackend backend, IChannelStore store, string letters)
{
    private const int IdBytes = 16;

    /// <summary>Iggy stores a dead letter again if its reader fails before it has stored its progress. The first one can be settled by then.</summary>
    private static readonly TimeSpan _repeatWindow = TimeSpan.FromDays(1);

    private readonly string _channel = DurableChannels.SettledOf(letters);

    /// <summary>Creates the channel. It never expires: stores remove whole segments, so a letter could outlast its mark, and would wait again.</summary>
    public Task PrepareAsync(CancellationToken cancellationToken) => store.EnsureAsync(_channel, ChannelLayout.Of(_channel, 1, default), cancellationToken);

    /// <summary>Records ids, also if the caller has given up, because their letters may have been resent.</summary>
    public async Task AddAsync(IEnumerable<Guid> ids)
    {
        IggyMessage[] mark = [new(ids.SelectMany(static id => id.ToByteArray(bigEndian: true)).ToArray()) { Id = DurableCodec.IdOf(store.NewMessageId()) }];
        await store.AppendAsync(_channel, 0, mark, default, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Returns the ids that can belong to dead letters from a time on.</summary>
    public async Task<HashSet<Guid>> ReadAsync(DateTimeOffset oldest, CancellationToken cancellationToken)
    {
        var ids = new HashSet<Guid>();
        if (await store.DescribeAsync(_channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is null)
        {
            return ids;
        }

        var replay = new Replay(backend, _channel, new ReplaySettings { From = ReplayStart.Instant(oldest - _repeatWindow) });
        await replay.StartAsync(cancellationToken).ConfigureAwait(false);
        await foreach (var mark in replay.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            ids.UnionWith(mark.Payload.Chunk(IdBytes).Where(static id => id.Length == IdBytes).Select(static id => new Guid(id, bigEndian: true)));
        }

        return ids;
    }

    public async Task DeleteAsync(CancellationToken cancellationToken)
    {
        if (await store.DescribeAsync(_channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is not null)
        {
            await store.DeleteAsync(_channel, cancellationToken).ConfigureAwait(false);
        }
    }
}
