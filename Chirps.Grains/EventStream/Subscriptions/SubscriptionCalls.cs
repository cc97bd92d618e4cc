using Chirps.Channels.Stores;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Grains.DurableStream;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Grains.EventStream;

/// <summary>
/// Takes part in the calls with which Orleans begins, ends and lists the explicit subscriptions of one provider. A change is first stored in the log, and then as a notice in its stream, at
/// which the reader of that stream reads the log. Orleans makes one call for a stream at a time.
/// </summary>
internal sealed class SubscriptionCalls(DeliveryServices services, EventStreamAdapter adapter, DurableWriter writer)
{
    private static readonly TimeSpan _storePause = TimeSpan.FromMilliseconds(250);

    private readonly Lazy<Task> _loadedOrLate = new(() => Waits.ForAnyAsync([services.Registry.Loaded], services.Messaging.ResponseTimeout / 3));

    private SubscriptionRegistry Registry => services.Registry;

    public Task InvokeAsync(IIncomingGrainCallContext context, QualifiedStreamId stream) => context.MethodName switch
    {
        RendezvousCalls.Register => SubscribeAsync(context, context.Subscription()),
        RendezvousCalls.Unregister => UnsubscribeAsync(context, stream, context.Argument<GuidId>()!.Guid),
        "GetAllSubscriptions" or "DiagGetConsumers" or "ConsumerCount" when !services.Explicit.HasOwnStore => ListAsync(context, stream),
        "GetAllSubscriptions" => AddEarlierAsync(context, stream),
        _ => context.Invoke(),
    };

    private async Task SubscribeAsync(IIncomingGrainCallContext context, PubSubSubscriptionState state)
    {
        var (start, isRenewed, stream) = (SubscriptionStart.Take(), RequestContext.Remove(ClientSubscriptions.RenewedKey), state.Stream.StreamId);
        (long Sequence, long Ticks)? after = null;
        await WaitAsync(stream, isWrite: false, async stop =>
        {
            await Registry.Loaded.WaitAsync(stop);
            await (services.Explicit.Stored(stream).Length > 0 ? Registry.SyncAsync(stop) : Task.CompletedTask);
            after = await FindEndAsync(stream, stop);
        });

        if (state.Consumer.IsExternalClient() && !isRenewed && after is var (sequence, ticks))
        {
            // A client without a token continues there if it loses its subscription before its first event.
            var position = EventBatch.Empty(stream, services.Serializer, new DeliveryMark(sequence, ticks, false));
            await OrleansStreams.WaitForClientAsync(services.Orleans.DeliverAsync(services.Orleans.ConsumerOf(state.Consumer), state, position, handshake: null));
        }

        var runs = services.Explicit.Runs;
        var record = state.ToRecord(runs.Own, runs.Run) with { After = after ?? default, IsRenewed = isRenewed, IsInOwnStore = services.Explicit.HasOwnStore };
        var replaced = await ReplacedAsync(record, runs);
        var former = Registry.Records.Find(record.Stream, record.Id) as ExplicitRecord ?? (start is null ? runs.Applying(replaced).FirstOrDefault() : null);
        if (former is not null && !isRenewed)
        {
            record = record with { Origin = former.Origin, After = former.After };

            // Those that began before it may still have a backlog.
            replaced = [.. replaced.Except(ClusterRuns.Superseded(replaced, runs.Applying(replaced)).Select(static one => one.Record))];
        }

        await WaitAsync(stream, isWrite: true, stop => Registry.WriteAsync([.. services.Classes.MissingFor(record), record, .. replaced.Select(static one => one.End())], stop));
        var stored = Registry.Records.Find(record.Stream, record.Id)?.Version ?? 0;
        try
        {
            await services.Older.MirrorAsync(record.Stream);
            await adapter.AnnounceAsync(stream, record.Id, start);
            await ChangeAsync(context);
        }
        catch when (former is null)
        {
            // An end wins over its own version, and not over a later attempt.
            Registry.WriteAsync([record.End() with { Version = stored }], services.Stopping).Ignore();
            throw;
        }
    }

    private async Task UnsubscribeAsync(IIncomingGrainCallContext context, StreamId stream, Guid id)
    {
        await WaitAsync(stream, isWrite: false, Registry.SyncAsync);
        var (ended, runs) = (new EndedRecord(stream.ToString(), id), services.Explicit.Runs);

        // Otherwise, those that this one hides would apply again.
        var hidden = Registry.Records.Find(ended.Stream, id) is ExplicitRecord record ? (await ReplacedAsync(record, runs)).Except(runs.Applying(services.Explicit.Stored(stream))) : [];
        await WaitAsync(stream, isWrite: true, stop => Registry.WriteAsync([.. hidden.Select(static one => one.End()), ended], stop));
        await services.Older.MirrorAsync(ended.Stream);
        await adapter.AnnounceAsync(stream, id, null);
        await ChangeAsync(context);
    }

    /// <summary>Lets Orleans store a change. That fails if another cluster has written to their storage since the grain has read it.</summary>
    private async Task ChangeAsync(IIncomingGrainCallContext context)
    {
        await (services.Explicit is { HasOwnStore: true, Runs.Others: [_, ..] } ? services.Orleans.ReloadGrainAsync(context.Grain) : Task.CompletedTask);
        await context.Invoke();
    }

    private async Task ListAsync(IIncomingGrainCallContext context, QualifiedStreamId stream)
    {
        await context.Invoke();

        // Grains ask when they are activated, which must also work while the store is away.
        await WaitAsync(stream, isWrite: false, stop => services.Reading.Connection is null ? Registry.Loaded.WaitAsync(stop) : Registry.SyncAsync(stop));
        var found = services.Explicit.Runs.Applying(services.Explicit.Stored(stream));
        context.Result = context.Result switch
        {
            int => found.Length,
            PubSubSubscriptionState[] => Array.ConvertAll(found, one => one.ToState(services.Provider)),
            _ => HandlesOf(context.Argument<GrainId>(), found).ToList(),
        };
    }

    /// <summary>Adds the subscriptions that are older than the application's storage, so that their grains resume them. A silo that has never reached its store answers without them.</summary>
    private async Task AddEarlierAsync(IIncomingGrainCallContext context, QualifiedStreamId stream)
    {
        await context.Invoke();
        await _loadedOrLate.Value;
        var earlier = services.Explicit.Runs.Applying(services.Explicit.Stored(stream)).Where(services.Explicit.LogDecides);
        context.Result = ((List<StreamSubscription>)context.Result!).UnionBy(HandlesOf(context.Argument<GrainId>(), earlier), static one => one.SubscriptionId).ToList();
    }

    private IEnumerable<StreamSubscription> HandlesOf(GrainId consumer, IEnumerable<ExplicitRecord> records)
        => records.Where(one => consumer.IsDefault || one.Grain() == consumer).Select(one => new StreamSubscription(one.Id, services.Provider, one.StreamId(), one.Grain()));

    /// <summary>Returns the inherited subscriptions that a grain makes again with a record.</summary>
    private async ValueTask<ExplicitRecord[]> ReplacedAsync(ExplicitRecord record, ClusterRuns runs)
    {
        var inherited = Array.FindAll(
            services.Explicit.Stored(record.StreamId()),
            one => one.Id != record.Id && services.Explicit.LogDecides(one) && runs.IsInherited(one) && ClusterRuns.PurposeOf(one) == ClusterRuns.PurposeOf(record));
        return inherited.Length > 0 && await services.Outsiders.ExistAsync() ? [] : inherited;
    }

    /// <summary>Returns the newest message in the partition of a stream: zeros if there is none, and <see langword="null"/> if it is damaged.</summary>
    private async Task<(long Sequence, long Ticks)?> FindEndAsync(StreamId stream, CancellationToken cancellationToken)
    {
        for (var source = services.Reading.Source; ; await Task.Delay(_storePause, cancellationToken))
        {
            try
            {
                var partition = DurableChannels.PartitionOf(services.Channel, StoredEvents.KeyOf(stream), await source.PartitionsAsync(services.Channel, cancellationToken));
                var newest = await source.Required().FindOneAsync(services.Channel, partition, Seek.Newest, cancellationToken);
                return newest is var (offset, time) ? (EventPosition.SequenceOf(offset, time), time.UtcTicks) : (0, 0);
            }
            catch (StoreException exception) when (exception.IsMissing || exception.Fault == StoreFault.Damaged)
            {
                return exception.IsMissing ? (0, 0) : null;
            }
            catch (StoreException)
            {
                // The caller limits the time.
            }
        }
    }

    private Task WaitAsync(StreamId stream, bool isWrite, Func<CancellationToken, Task> work) => writer.WaitAsync(work, silence
        => new DurablePublishException($"The subscriptions of stream {stream} are not available: {Registry.Problem ?? silence}", mayHaveBeenStored: isWrite));
}
