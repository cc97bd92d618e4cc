using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Commands that wait for messages (0.12) or for any change: the wait, and the response after it.</summary>
internal sealed partial class CommandHandler
{
    /// <summary>Waits until a poll has enough messages, its time is up, or waiting is pointless.</summary>
    /// <exception cref="OperationCanceledException">The client canceled the wait.</exception>
    public async Task WaitAsync(ClientSession client, IggyCommand command, Memory<byte> payload, CancellationToken cancellationToken)
    {
        if (command == IggyCommand.WaitForChange)
        {
            await WaitForChangeAsync(client, payload, cancellationToken).ConfigureAwait(false);
            return;
        }

        if (ReadWait(client, command, payload) is not { } fetch)
        {
            return;
        }

        var begun = server.Time.GetTimestamp();
        var timeout = TimeSpan.FromMicroseconds(fetch.Limits.WaitMicroseconds);
        for (var isWoken = false; TryFind(fetch.Stream, fetch.Topic, out _, out _, out var open) == IggyStatus.Ok; isWoken = true)
        {
            // Taken before the check: a message stored in between ends the wait immediately.
            var next = fetch.Targets is [var only] ? open.ArrivalsAt(only.Partition).Next : open.Arrivals.Next;
            var left = timeout - server.Time.GetElapsedTime(begun);
            if (left <= TimeSpan.Zero || HasEnough(client, fetch, isWoken) || !await EndsAsync(next, left, cancellationToken).ConfigureAwait(false))
            {
                return;
            }
        }
    }

    private async Task WaitForChangeAsync(ClientSession client, Memory<byte> payload, CancellationToken cancellationToken)
    {
        var next = Storage.Changes.Next;
        if (ChangeRequest.TryRead(payload.Span, client.Dialect.Bodies, out var request) && request.Seen == Storage.Changes.Value)
        {
            await EndsAsync(next, TimeSpan.FromMicroseconds(request.WaitMicroseconds), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <returns>Whether the task completed in time.</returns>
    private async Task<bool> EndsAsync(Task task, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            await task.WaitAsync(timeout, server.Time, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private IggyStatus CountChanges(Request request)
    {
        if (!request.TryRead(out ChangeRequest _))
        {
            return IggyStatus.InvalidCommand;
        }

        request.Reply.WriteUInt64(Storage.Changes.Value);
        return IggyStatus.Ok;
    }

    private static FetchRequest? ReadWait(ClientSession client, IggyCommand command, Memory<byte> payload)
    {
        if (command != IggyCommand.PollAndWait)
        {
            return FetchRequest.Read(payload.Span, command == IggyCommand.Fetch);
        }

        return WaitingPollRequest.TryRead(payload.Span, client.Dialect.Bodies, out var request)
            ? new FetchRequest(
                request.Poll.Consumer, request.Poll.Stream, request.Poll.Topic, request.Limits, request.Poll.Count, false, [new PollTarget(request.Poll.Partition ?? 0, request.Poll.Strategy)])
            : null;
    }

    /// <summary>Whether enough messages are available, or a partition has an error to report.</summary>
    /// <param name="client">The client that waits.</param>
    /// <param name="fetch">What it waits for.</param>
    /// <param name="isWoken">
    /// Whether the topic has changed during the wait. A position after the end then counts too, so that the reader of an emptied
    /// partition moves back. It does not count before, or such a reader would poll without a pause.
    /// </param>
    private bool HasEnough(ClientSession client, FetchRequest fetch, bool isWoken = false)
    {
        var found = 0ul;
        foreach (var target in fetch.Targets)
        {
            if (TryPlace(client, fetch.Stream, fetch.Topic, fetch.Consumer, target.Partition, advancesRoundRobin: false, out var place) != IggyStatus.Ok)
            {
                return true;
            }

            var extent = place.Partition.ExistingLog is { } log ? LogExtent.Of(log) : LogExtent.Empty;
            var start = Math.Max(extent.StartOffset, StartOf(target.Strategy, fetch.Count, place));
            if (isWoken && start > extent.NextOffset)
            {
                return true;
            }

            found += extent.NextOffset - Math.Min(extent.NextOffset, start);
        }

        return found >= fetch.Limits.CountMin;
    }

    private ValueTask<IggyStatus> PollWaitedAsync(Request request)
        => request.TryRead(out WaitingPollRequest waited) ? PollAsync(request, waited.Poll with { Partition = waited.Poll.Partition ?? 0 }, waited.Limits.BytesMax) : new(IggyStatus.InvalidCommand);

    /// <summary>Lists the partitions that have messages, or whose poll would return an error.</summary>
    private IggyStatus ListReady(Request request)
    {
        if (FetchRequest.Read(request.Payload.Span, isFetch: false) is not { } wait)
        {
            return IggyStatus.InvalidCommand;
        }

        var ready = wait.Targets.Where(target => HasEnough(request.Client, wait with { Targets = [target] })).ToArray();
        request.Reply.WriteUInt32((uint)ready.Length);
        foreach (var target in ready)
        {
            request.Reply.WriteUInt32(target.Partition);
        }

        return IggyStatus.Ok;
    }

    private async ValueTask<IggyStatus> FetchAsync(Request request)
    {
        if (FetchRequest.Read(request.Payload.Span, isFetch: true) is not { } fetch)
        {
            return IggyStatus.InvalidCommand;
        }

        var status = TryFind(fetch.Stream, fetch.Topic, out _, out _, out _);
        if (status != IggyStatus.Ok)
        {
            return status;
        }

        using var batches = new WireBuffer();
        var entries = 0u;
        var read = new List<(OffsetKey Key, ulong Offset)>();
        var start = request.Reply.Length;
        request.Reply.WriteUInt32(0);
        var count = fetch.Count;
        var room = (long)Math.Min(fetch.Limits.BytesMax, (uint)server.Options.PollBytesMax);
        for (; entries < fetch.Targets.Length && count > 0 && room > 0; entries++)
        {
            var (taken, bytes) = Fetch(request, fetch, fetch.Targets[entries], count, room, batches, read);
            count -= taken;
            room -= bytes;
        }

        if (fetch.AutoCommit && read.Count > 0)
        {
            // Stored atomically: if it fails, the response is an error, and no offset may have changed.
            await Storage.Offsets.StoreAsync(read).ConfigureAwait(false);
        }

        request.Reply.PatchUInt32(start, entries);
        request.Reply.WriteBytes(batches.Span);
        return IggyStatus.Ok;
    }

    /// <summary>Appends the entry of one partition to the response, and its messages to the common buffer.</summary>
    private (uint Count, int Bytes) Fetch(Request request, FetchRequest fetch, PollTarget target, uint count, long room, WireBuffer batches, List<(OffsetKey Key, ulong Offset)> committed)
    {
        var reply = request.Reply;
        var status = TryPlace(request.Client, fetch.Stream, fetch.Topic, fetch.Consumer, target.Partition, advancesRoundRobin: false, out var place);
        if (status == IggyStatus.Ok && target.Incarnation != 0 && target.Incarnation != place.Context.Incarnation)
        {
            status = IggyStatus.PartitionReplaced;
        }

        // An entry: partition u32, status u32, newest offset u64, number of messages u32, context, next offset u64, bytes u32.
        // The messages of all entries follow the last one.
        reply.WriteUInt32(target.Partition);
        reply.WriteUInt32((uint)status);
        if (status != IggyStatus.Ok)
        {
            reply.WriteZeros(sizeof(ulong) + sizeof(uint) + PartitionContext.Bytes + sizeof(ulong) + sizeof(uint));
            return (0, 0);
        }

        using var polled = new WireBuffer();
        var poll = new PollRequest(fetch.Consumer, fetch.Stream, fetch.Topic, target.Partition, target.Strategy, count, fetch.AutoCommit);
        var first = StartOf(target.Strategy, count, place);
        var read = Read(request, poll, place, Math.Min(room, target.BytesMax), polled);
        var bytes = polled.Span[request.Client.Dialect.Messages.PollPrefixBytes..];
        reply.WriteUInt64(place.Partition.CurrentOffset);
        reply.WriteUInt32((uint)read.Count);
        place.Context.Write(reply);
        reply.WriteUInt64(read.Count > 0 ? read.LastOffset + 1 : first);
        reply.WriteUInt32((uint)bytes.Length);
        batches.WriteBytes(bytes);
        if (read.Count > 0)
        {
            committed.Add((place.Key, read.LastOffset));
        }

        return ((uint)read.Count, bytes.Length);
    }
}
