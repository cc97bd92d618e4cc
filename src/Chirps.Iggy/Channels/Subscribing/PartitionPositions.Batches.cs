using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <content>Delivers what was read, and reports what is missing.</content>
internal sealed partial class PartitionPositions
{
    /// <summary>Delivers a batch to all subscriptions whose position is within it.</summary>
    /// <param name="from">The offset that was requested.</param>
    /// <param name="polled">The messages from that offset on.</param>
    /// <param name="seen">Called with the metadata of each message when it is first read, or with <see langword="null"/> if another program wrote it.</param>
    public ReadResult Offer(ulong from, PolledMessages polled, Action<DurableHeader?> seen)
    {
        lock (_gate)
        {
            var (to, hasMoved, isSweeping) = (from, false, _swept >= from);
            (ulong First, ulong Last)? missing = null;
            var known = _seen ??= (from, from);
            // Skip subscriptions that are further behind: they would miss the messages in between. They get their own batches, see Choose.
            _positions.ForEach(position => position.IsTaking = !position.HasEnded && position.Next >= from);
            // For each message, in order:
            //   report a gap before it to the subscriptions that miss those messages
            //   deliver it to the subscriptions of its topic and of all topics, if they have reached it and have space
            //   if no subscription wants it, record that it waits for one
            foreach (var message in polled)
            {
                if (message.Offset > to && ReportGap(to, message.Offset))
                {
                    (hasMoved, missing) = (true, (to, message.Offset - 1));
                }

                to = message.Offset + 1;
                var isNew = message.Offset >= known.To;
                var isSwept = isSweeping && message.Offset >= _swept;
                var isOurs = DurableCodec.TryRead(message.UserHeaders, out var header, out _);

                // Report each message once, even if several subscriptions read it: when it is new, or when the part before the first position of this process is scanned.
                if (isNew || (isSwept && message.Offset < known.From))
                {
                    seen(isOurs ? header : null);
                }

                if (!isOurs || Topics.IsInternal(header.Topic))
                {
                    continue;
                }

                var readers = _byTopic.GetValueOrDefault(header.Topic) ?? [];
                var (isHanded, isWanted) = (false, readers.Length > 0);
                foreach (var position in readers)
                {
                    isHanded |= TryDeliver(position, message.Offset, header, message.Payload, isNew);
                }

                foreach (var position in _ofAllTopics)
                {
                    // Call Wants for every message, whatever the position of the subscription.
                    if (position.Subscription.Wants(header.Topic))
                    {
                        isWanted = true;
                        isHanded |= TryDeliver(position, message.Offset, header, message.Payload, isNew);
                    }
                }

                if (isHanded)
                {
                    table.CountStored(message.Payload.Length);
                    hasMoved = true;
                }
                else if (isSwept && !isWanted && !RecordWaiting(header.Topic, message.Offset))
                {
                    (_swept, isSweeping) = (message.Offset, false);
                }
            }

            _seen = known with { To = Math.Max(known.To, to) };
            return new ReadResult(Advance(to, isSweeping) || hasMoved, missing);
        }
    }

    /// <summary>Skips missing messages. Reports them to the subscriptions that should have received them.</summary>
    /// <param name="from">The offset of the first missing message.</param>
    /// <param name="first">The offset of the first message that exists.</param>
    /// <param name="isLost">Whether they were lost rather than removed. A loss is reported even on a node that has never read the channel.</param>
    public ReadResult PassOver(ulong from, ulong first, bool isLost = false)
    {
        lock (_gate)
        {
            _positions.ForEach(position => position.IsTaking = !position.HasEnded && position.Next >= from);
            var isMissed = ReportGap(from, first, isLost);
            Advance(first, _swept >= from);
            return new ReadResult(HasMoved: true, isMissed ? (from, first - 1) : null);
        }
    }

    /// <summary>Handles a partition whose offsets start again: there are different messages from <paramref name="first"/> on. Subscriptions that were further are informed and moved back.</summary>
    public void GoBack(ulong first)
    {
        lock (_gate)
        {
            foreach (var position in _positions.Where(position => position.Next > first).ToArray())
            {
                var (wanted, hadEnded) = (position.Next, position.HasEnded);
                position.End(lostFrom: first);
                if (!hadEnded)
                {
                    position.Subscription.Tell(new MessageGap(channel, partition, wanted, first));
                    _positions.Add(new SubscriptionPosition(position.Subscription, first, memory, progress, room) { LastEnd = position.LastEnd, Partition = partition, Backlog = Backlog });

                    // The messages that it received before the loss and has not processed still count.
                    _ = position.Open == 0 && _positions.Remove(position);
                }
            }

            foreach (var state in _topics.Values)
            {
                (state.Reached, state.LastEnd) = (Math.Min(state.Reached, first), Math.Min(state.LastEnd, first));
                if (state.Waiting >= first)
                {
                    (state.Waiting, state.Count) = (null, 0);
                }

                state.CountedTo = Math.Min(state.CountedTo, first);
            }

            (_mark, _swept) = (Math.Min(_mark, first), Math.Min(_swept, first));
            _seen = _seen is var (from, to) ? (Math.Min(from, first), Math.Min(to, first)) : null;
            Index();
        }
    }

    /// <summary>Informs all subscriptions that the partition cannot be read at their position, and that reading is retried.</summary>
    public void ReportUnreadable()
    {
        lock (_gate)
        {
            foreach (var position in _positions.Where(static position => !position.HasEnded))
            {
                position.Subscription.Tell(new MessageGap(channel, partition, position.Next, position.Next));
            }
        }
    }

    /// <returns>Whether the message was delivered.</returns>
    private bool TryDeliver(SubscriptionPosition position, ulong offset, in DurableHeader header, ReadOnlySpan<byte> payload, bool isNew)
    {
        if (position.Next > offset)
        {
            return false;
        }

        if (position.IsTaking && position.Offer(table, header, payload, offset, channel == DurableChannels.Broadcast))
        {
            position.Next = offset + 1; // the rest of the batch can fail, and is then read again

            // A message that did not fit when it was new is counted in Missed; see below.
            position.Missed -= isNew || position.Missed == 0 ? 0 : 1;
            return true;
        }

        if (position.IsTaking)
        {
            // The position stays at the first message that did not fit. Later messages are not delivered either, to preserve the order.
            (position.IsTaking, position.Next) = (false, offset);
        }

        position.Missed += isNew ? 1 : 0;
        return false;
    }

    /// <returns>Whether it is recorded that a message waits for a subscriber.</returns>
    private bool RecordWaiting(string topic, ulong offset)
    {
        if (ProgressOf(topic) is not { } state)
        {
            return false;
        }

        // Former subscribers may have processed the message already.
        if (offset >= state.Reached && offset >= (_topics.GetValueOrDefault(MeshSubscription.AllTopics)?.Reached ?? 0))
        {
            // The same messages can be scanned again from an earlier offset.
            state.Waiting = Math.Min(state.Waiting ?? offset, offset);
            if (offset >= state.CountedTo)
            {
                (state.Count, state.CountedTo) = (state.Count + 1, offset + 1);
            }
        }

        return true;
    }

    /// <summary>Reports missing messages before <paramref name="first"/>. On a node that has never read the channel, removed messages are not reported.</summary>
    private bool ReportGap(ulong from, ulong first, bool isLost = false)
    {
        var isMissed = false;
        foreach (var position in _positions.Where(position => position.IsTaking && position.Next < first))
        {
            if (!_isNew || position.Next > 0 || isLost)
            {
                position.Subscription.Tell(new MessageGap(channel, partition, Math.Max(from, position.Next), first));
                isMissed = true;
            }

            position.Next = first;
        }

        return isMissed;
    }

    /// <summary>Moves all subscriptions that took part in the batch to <paramref name="to"/>.</summary>
    /// <returns>Whether a position has changed.</returns>
    private bool Advance(ulong to, bool isSweeping)
    {
        var hasMoved = false;
        foreach (var position in _positions.Where(position => position.IsTaking && position.Next < to))
        {
            (position.Next, hasMoved) = (to, true);
        }

        foreach (var position in _positions.Where(position => position.Next >= _seen?.To))
        {
            position.Missed = 0;
        }

        if (isSweeping && _swept < to)
        {
            (_swept, hasMoved) = (to, true);
        }

        return hasMoved;
    }
}
