using System.Runtime.CompilerServices;
using System.Text;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Voting;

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
        var reply = await client.AskLeaderAsync(Question.Read, Encoding.UTF8.GetBytes(key), cancellationToken).ConfigureAwait(false);
        return new AgreedValue(reply.Value, reply.Result.Number);
    }

    public async Task<AgreedWrite> WriteAsync(string key, ReadOnlyMemory<byte> value, long? expected = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, ValueBytesMax, nameof(value));

        // Always write with a version. Otherwise, a late repetition of the command would undo later writes by others.
        for (var version = expected ?? (await ReadAsync(key, cancellationToken).ConfigureAwait(false)).Version; ;)
        {
            var command = new StateCommand(StateOperation.Put, Other: Guid.NewGuid(), Name: key, Number: version, Value: value);
            var reply = await client.AskLeaderAsync(Question.Change, command.Encode(), cancellationToken).ConfigureAwait(false);

            // A deleted value has no list of writes, so the repetition of a successful deletion reports another version. Version 0 means that it was deleted.
            var isWritten = (StateCode)reply.Result.Code == StateCode.Done || (value.IsEmpty && reply.Result.Number == 0);
            if (isWritten || expected is not null)
            {
                return new AgreedWrite(isWritten, reply.Result.Number);
            }

            version = reply.Result.Number;
        }
    }

    public async IAsyncEnumerable<AgreedValue> WatchAsync(string key, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        for (var known = -1L; ;)
        {
            var question = new Reply(AnswerKind.Value, new CommandResult((int)StateCode.Done, known), key).Encode();
            if (await client.AskAnyAsync(Question.Watch, question, _longPoll, cancellationToken).ConfigureAwait(false) is { Kind: AnswerKind.Value } reply)
            {
                // The voters are asked in turn, and one may be behind.
                if (reply.Result.Number < known)
                {
                    await Task.Delay(_staleness, cancellationToken).ConfigureAwait(false);
                    continue;
                }

                known = reply.Result.Number;
                yield return new AgreedValue(reply.Value, known);
            }
        }
    }
}
