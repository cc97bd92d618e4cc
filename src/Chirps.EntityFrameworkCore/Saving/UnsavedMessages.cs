using Chirps.Postgres;

namespace Chirps.EntityFrameworkCore;

/// <summary>The messages that a context has published and not yet saved, and what a retry of its execution strategy must know of the earlier ones.</summary>
/// <param name="currentTransaction">Returns the transaction that the context is in, if any.</param>
internal sealed class UnsavedMessages(Func<object?> currentTransaction)
{
    private readonly List<Entry> _unsaved = [];

    /// <summary>The messages of a strategy's block that were written in <see cref="_savedIn"/>.</summary>
    private readonly List<Entry> _written = [];

    /// <summary>Those whose commit has failed.</summary>
    private readonly List<Entry> _inDoubt = [];

    /// <summary>The transaction of the last save.</summary>
    private object? _savedIn;

    public int Count => _unsaved.Count;

    /// <summary>Tells the node that the transaction of the last written message has ended.</summary>
    public Action? ReportCommit { private get; set; }

    private bool HasSavedInTransaction => _savedIn is not null && _savedIn.Equals(currentTransaction());

    public PreparedMessage this[int index] => _unsaved[index].Message;

    /// <returns>The id that the message will have.</returns>
    public Guid Add(string channel, PreparedMessage message, Guid? chosenId)
    {
        var attempt = StrategyAttempt.Current;
        var kept = chosenId is null && message.DelayedFor is null ? FindInDoubt(message, attempt) ?? message : message;

        // A repeated block replaces only what it publishes again. Other messages may belong to changes that it finds still tracked.
        var index = attempt.Failures == 0 ? -1 : _unsaved.FindIndex(entry => entry.Channel == channel && entry.IsRepeatedBy(message, chosenId, attempt));
        var added = new Entry(channel, kept, chosenId, attempt, IsInTransaction: currentTransaction() is not null, FollowsSave: HasSavedInTransaction) { IsRepeat = index >= 0 };
        if (added.IsRepeat)
        {
            _unsaved.RemoveAt(index);
        }

        // The messages of each attempt keep their order.
        var keepsPlace = added.IsRepeat && _unsaved.FindLastIndex(entry => entry.Attempt == attempt) < index;
        _unsaved.Insert(keepsPlace ? index : Count, added);
        return kept.Id;
    }

    /// <summary>
    /// Returns the delayed messages of failed commits that a new one repeats, so that the same save cancels them. It cannot take their handle: that has another time, and the block may cancel it.
    /// </summary>
    public Guid[] FindReplacedBy(PreparedMessage delayed, Guid? chosenId)
    {
        var attempt = StrategyAttempt.Current;
        var earlier = _inDoubt.Where(entry => entry.Message.DelayedFor == delayed.DelayedFor && entry.IsRepeatedBy(delayed, chosenId, attempt));
        return [.. earlier.Select(static entry => entry.Message.Id).Where(id => id != delayed.Id)];
    }

    /// <summary>Returns whether a repeated block has canceled a delayed message, in this attempt or in one whose commit has failed.</summary>
    public bool HasCanceled(Guid id) => StrategyAttempt.Current.Failures > 0 && _unsaved.Concat(_written).Concat(_inDoubt).Any(entry => entry.ChosenId == id);

    /// <summary>
    /// Drops the messages of a failed attempt that can name rows of its transaction, such as a generated key. Other messages stay with the changes that are still tracked.
    /// </summary>
    /// <param name="hasChanges">Whether there are such changes. If not, a message is also dropped if it is about the statements of a transaction, or this attempt has used its channel.</param>
    /// <exception cref="InvalidOperationException">It cannot be known whether a new message replaces one of a failed attempt. A guess would lose a message, or publish a wrong one.</exception>
    public void BeginSave(bool hasChanges)
    {
        if (Count == 0 || StrategyAttempt.Current is not { Failures: > 0 } attempt)
        {
            return;
        }

        var used = _unsaved.Where(entry => entry.Attempt == attempt).Select(static entry => entry.Channel).ToHashSet();
        _unsaved.RemoveAll(entry => attempt.Repeats(entry.Attempt) && (entry.FollowsSave || (!hasChanges && (entry.IsInTransaction || used.Contains(entry.Channel)))));

        var withNew = _unsaved.Where(entry => entry.Attempt == attempt && !entry.IsRepeat).Select(static entry => entry.Channel);
        if (withNew.Intersect(_unsaved.Where(entry => attempt.Repeats(entry.Attempt)).Select(static entry => entry.Channel)).FirstOrDefault() is { } channel)
        {
            throw new InvalidOperationException(
                $"The execution strategy has repeated a block, which now publishes other messages to '{channel}' while the changes and messages of its failed attempt are still tracked. "
                    + "This save has written nothing. Begin the block with ChangeTracker.Clear(), or set MessageId.");
        }
    }

    /// <summary>Records that a save has written its rows and the first messages in the current transaction.</summary>
    public void Written(int count)
    {
        if (!HasSavedInTransaction)
        {
            _written.Clear();
            _savedIn = currentTransaction();
        }

        _written.AddRange(_unsaved.Take(count).Where(static entry => entry.Attempt.Strategy is not null));
    }

    public void Committed()
    {
        ReportCommit?.Invoke();
        ReportCommit = null;
    }

    public void CommitFailed()
    {
        if (HasSavedInTransaction)
        {
            var known = _inDoubt.Select(static entry => entry.Message.Id).ToHashSet();
            _inDoubt.AddRange(_written.Where(entry => known.Add(entry.Message.Id)));
        }
    }

    /// <summary>Removes the first messages, because they are saved or not wanted.</summary>
    public void Remove(int count) => _unsaved.RemoveRange(0, count);

    /// <returns>An action that adds the current messages again, after all were removed.</returns>
    public Action Remember()
    {
        Entry[] current = [.. _unsaved];
        return () => _unsaved.AddRange(current);
    }

    /// <summary>Forgets the earlier transactions, for the next user of a pooled context.</summary>
    public void ForgetSaves()
    {
        _written.Clear();
        _inDoubt.Clear();
        _savedIn = null;
    }

    /// <summary>Returns the same message of an attempt whose commit has failed. With its id, the store keeps only one of both.</summary>
    private PreparedMessage? FindInDoubt(PreparedMessage message, StrategyAttempt attempt)
    {
        var index = _inDoubt.FindIndex(entry => entry.IsRepeatedBy(message, chosenId: null, attempt));
        if (index < 0)
        {
            return null;
        }

        // An attempt takes each one once, because it may publish equal messages on purpose.
        _inDoubt[index] = _inDoubt[index] with { Attempt = attempt };
        return _inDoubt[index].Message;
    }

    /// <param name="Channel">The channel.</param>
    /// <param name="Message">The message.</param>
    /// <param name="ChosenId">The id that the application has given it.</param>
    /// <param name="Attempt">The attempt that has published it.</param>
    /// <param name="IsInTransaction">Whether it was published while the context had a transaction.</param>
    /// <param name="FollowsSave">Whether it was published after a save, in the same transaction.</param>
    private readonly record struct Entry(string Channel, PreparedMessage Message, Guid? ChosenId, StrategyAttempt Attempt, bool IsInTransaction, bool FollowsSave)
    {
        /// <summary>Whether it has replaced a message of a failed attempt.</summary>
        public bool IsRepeat { get; init; }

        public bool IsRepeatedBy(PreparedMessage message, Guid? chosenId, StrategyAttempt attempt)
            => attempt.Repeats(Attempt) && ChosenId == chosenId && (chosenId is not null || Message.HasSameContent(message));
    }
}
