using System.Runtime.CompilerServices;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Values;

/// <summary>Implements <see cref="IAgreedValues"/> with the voters.</summary>
internal sealed class ValueService(ConsensusClient client) : IAgreedValues
{
    private const int ValueBytesMax = 1 << 20;

    private static readonly TimeSpan _longPoll = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _staleness = TimeSpan.FromMilliseconds(50);

    public async Task<AgreedValue> ReadAsync(string key, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        var reply = (ValueReply)await client.AskLeaderAsync(new ReadRequest(key), cancellationToken).ConfigureAwait(false);
        return new AgreedValue(reply.Value, reply.Version);
    }

    public async Task<AgreedWrite> WriteAsync(string key, ReadOnlyMemory<byte> value, long? expected = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, ValueBytesMax, nameof(value));

        // Always write with a version. Otherwise, a late repetition of the command would undo later writes by others.
        for (var version = expected ?? (await ReadAsync(key, cancellationToken).ConfigureAwait(false)).Version; ;)
        {
            var command = new PutCommand(Guid.NewGuid(), key, version, value);
            var reply = (WriteReply)await client.AskLeaderAsync(new ChangeRequest(command), cancellationToken).ConfigureAwait(false);

            // A deleted value has no list of writes, so the repetition of a successful deletion reports another version. Version 0 means that it was deleted.
            var isWritten = reply.Code == StateCode.Done || (value.IsEmpty && reply.Version == 0);
            if (isWritten || expected is not null)
            {
                return new AgreedWrite(isWritten, reply.Version);
            }

            version = reply.Version;
        }
    }

    public async IAsyncEnumerable<AgreedValue> WatchAsync(string key, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        for (var known = WatchRequest.NothingKnown; ;)
        {
            if (await client.AskAnyAsync(new WatchValueRequest(key, known), _longPoll, cancellationToken).ConfigureAwait(false) is ValueReply reply)
            {
                // The voters are asked in turn, and one may be behind.
                if (reply.Version < known)
                {
                    await Task.Delay(_staleness, cancellationToken).ConfigureAwait(false);
                    continue;
                }

                known = reply.Version;
                yield return new AgreedValue(reply.Value, known);
            }
        }
    }
}
