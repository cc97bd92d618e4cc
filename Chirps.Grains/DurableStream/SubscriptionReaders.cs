using System.Collections.Concurrent;
using Chirps.Channels.Stores;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Gives a grain's explicit subscription its own reader if its token has no name. Orleans keeps a token only in the activation and the pulling agent, so the subscription would
/// skip messages when both have ended. Thread-safe.
/// </summary>
/// <remarks>The name has the node that created it, because only its cluster knows whether the subscription still exists.</remarks>
internal sealed class SubscriptionReaders(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<Guid, (StreamId Stream, string Name)> _readers = new();

    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    private DurableStreamOptions Options => field ??= services.GetRequiredService<DurableStreamOptions>();

    /// <summary>Takes the readers of a channel that this silo begins to read.</summary>
    public void Load(StreamId stream, IReadOnlyList<ReaderRecord> records)
    {
        string[] names = [.. records.Select(static record => record.Name).Where(static name => DurableChannels.SubscriptionOfReader(name) is not null).Order(StringComparer.Ordinal)];
        foreach (var name in names)
        {
            _readers[DurableChannels.SubscriptionOfReader(name)!.Value] = (stream, name);
        }

        RemoveEnded(stream, names.Where(name => Options.Others().Append(Options.Node()).Any(node => name.StartsWith(PrefixOf(node), StringComparison.Ordinal))));
    }

    /// <summary>
    /// Takes the readers of the subscriptions that have a cursor into a channel that may have replaced theirs, and forgets the others.
    /// Without a record, a slow subscription would continue at the shared position.
    /// </summary>
    public async Task CarryOverAsync(IChannelStore store, StreamId stream, Leads leads, CancellationToken cancellationToken)
    {
        foreach (var reader in _readers.Where(one => one.Value.Stream == stream && leads.CursorOf(one.Key) is null))
        {
            _readers.TryRemove(reader);
        }

        var names = _readers.Where(one => one.Value.Stream == stream).Select(static one => one.Value.Name);
        await Task.WhenAll(names.Select(name => store.TryRegisterAsync(stream.GetKeyAsString()!, ReaderKind.Unlisted, name, cancellationToken)));
    }

    /// <summary>Starts to remove those of some readers whose subscriptions have ended. After a failure, the next <see cref="Load"/> finds them again.</summary>
    public void RemoveEnded(StreamId stream, IEnumerable<string> names)
    {
        if (names.Where(static name => DurableChannels.SubscriptionOfReader(name) is not null).ToArray() is [_, ..] candidates)
        {
            RemoveEndedAsync(stream, candidates).Ignore();
        }
    }

    /// <summary>Returns where a subscription continues if it has its own reader.</summary>
    public DurableToken? TokenOf(Guid subscription) => _readers.TryGetValue(subscription, out var reader) ? DurableToken.Resume(reader.Name) : null;

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (DurableCall.Of(context) is { Token.IsNamed: false, Cursor: { HasOwnReader: false } cursor } && !context.TargetId.IsClient() && Orleans.MissingForDurable is null)
        {
            return DeliverAsync(context, cursor, context.Argument<GuidId>()!.Guid);
        }

        return context.Invoke();
    }

    private static string PrefixOf(Engine.Membership.MemberId node) => $"{DurableToken.NodeReaderPrefix}{node}/";

    private async Task DeliverAsync(IOutgoingGrainCallContext context, DurableCursor cursor, Guid subscription)
    {
        if (NameFor(cursor, subscription) is { } name)
        {
            // For each cursor, because one that follows a gap may read a new channel or store. After a failure, the next delivery tries again.
            await Options.Source.TryAsync(store => CreateAsync(store, cursor, subscription, name), _timeout);
        }

        await context.Invoke();
    }

    /// <returns><see langword="null"/> if the subscription uses the silo's reader, or none.</returns>
    private string? NameFor(DurableCursor cursor, Guid subscription) => cursor.Name switch
    {
        _ when _readers.TryGetValue(subscription, out var reader) => reader.Name,
        null when !Orleans.IsImplicit.Call(subscription) => $"{PrefixOf(Options.Node())}{subscription:N}",
        _ => null,
    };

    private async Task CreateAsync(IChannelStore store, DurableCursor cursor, Guid subscription, string name)
    {
        await cursor.Done!.RecordAsync(store, cursor.Stream.GetKeyAsString()!, name);
        _readers[subscription] = (cursor.Stream, name);
        cursor.UseOwnReader(subscription, name);
    }

    private async Task RemoveEndedAsync(StreamId stream, string[] names)
    {
        var subscriptions = await Orleans.ExplicitSubscriptionsAsync(new QualifiedStreamId(ChirpsStreams.DurableProvider, stream));
        foreach (var name in names.ExceptBy(subscriptions.Select(static one => (Guid?)one.SubscriptionId.Guid), DurableChannels.SubscriptionOfReader))
        {
            _readers.TryRemove(DurableChannels.SubscriptionOfReader(name)!.Value, out _);
            await Options.Source.Required().RemoveReaderAsync(stream.GetKeyAsString()!, name, CancellationToken.None);
        }
    }
}
