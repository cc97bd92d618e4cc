using System.Runtime.CompilerServices;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Values;

/// <summary>Implements <see cref="IAgreedValues"/> with the voters.</summary>
internal sealed class ValueService(ConsensusClient client) : IAgreedValues
{
    private readonly SharedWatches<ValueReply> _watches = new(client, static key => new ReadRequest(key), static (key, known) => new WatchValueRequest(key, known), static reply => reply.Version);

    public async Task<AgreedValue> ReadAsync(string key, CancellationToken cancellationToken = default)
    {
        client.CheckName(key, ConsensusLimits.StoredKeyLengthMax);
        var reply = (ValueReply)await client.AskLeaderAsync(new ReadRequest(key), cancellationToken).ConfigureAwait(false);
        return new AgreedValue(reply.Value, reply.Version);
    }

    public async Task<AgreedWrite> WriteAsync(string key, ReadOnlyMemory<byte> value, long? expected = null, CancellationToken cancellationToken = default)
    {
        client.CheckName(key, value.IsEmpty ? ConsensusLimits.StoredKeyLengthMax : ConsensusLimits.NameLengthMax);
        if (value.Length > ConsensusLimits.ValueBytesMax)
        {
            client.Node.Metrics.Refused(Limit.Size);
            throw new ArgumentOutOfRangeException(nameof(value), value.Length, $"The value must have at most {ConsensusLimits.ValueBytesMax} bytes.");
        }

        // Always write with a version. Otherwise, a late repetition of the command would undo later writes by others.
        for (var version = expected ?? await ReadVersionAsync(key, cancellationToken).ConfigureAwait(false); ;)
        {
            var (reply, wasRepeated) = await client.SendToLeaderAsync(new ChangeRequest(new PutCommand(Guid.NewGuid(), key, version, value)), cancellationToken).ConfigureAwait(false);
            var write = ResultOf(key, reply, wasRepeated);
            if (write.IsWritten || expected is not null)
            {
                return write;
            }

            version = write.Version;
        }
    }

    public async IAsyncEnumerable<AgreedValue> WatchAsync(string key, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        client.CheckName(key, ConsensusLimits.StoredKeyLengthMax);
        await foreach (var reply in _watches.WatchAsync(key, cancellationToken).ConfigureAwait(false))
        {
            yield return new AgreedValue(reply.Value, reply.Version);
        }
    }

    /// <summary>Interprets the reply to the last copy of a write.</summary>
    /// <param name="key">The key.</param>
    /// <param name="reply">The reply.</param>
    /// <param name="wasRepeated">Whether an earlier copy may have been applied.</param>
    internal AgreedWrite ResultOf(string key, Reply reply, bool wasRepeated)
    {
        switch (reply)
        {
            case WriteReply { Code: StateCode.Done or StateCode.NeverWritten } certain:
                return new AgreedWrite(certain.Code == StateCode.Done, certain.Version);
            case WriteReply { Code: StateCode.OtherVersion } other when !wasRepeated:
                return new AgreedWrite(false, other.Version);
            case LimitReply refused when !wasRepeated:
                throw client.Refusal(refused.Limit, refused.Max);
            default:
                client.Node.Metrics.WriteUnknown();
                throw new WriteOutcomeUnknownException(key);
        }
    }

    private async Task<long> ReadVersionAsync(string key, CancellationToken cancellationToken)
        => ((ValueReply)await client.AskLeaderAsync(new ReadRequest(key), cancellationToken).ConfigureAwait(false)).Version;
}
