using System.Collections.Concurrent;
using Chirps.Tests.Node;
using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>Records what a subscriber gets.</summary>
public sealed class Inbox<T> : IAsyncObserver<T>
{
    private readonly ConcurrentQueue<(T Item, StreamSequenceToken Token, object? Tenant)> _events = new();

    /// <summary>Runs before an event is recorded. It may throw or wait.</summary>
    public Func<T, Task> Handler { get; set; } = static _ => Task.CompletedTask;

    /// <summary>Runs when the subscriber is activated, in grains that support it. It may throw.</summary>
    public Func<Task> Activating { get; set; } = static () => Task.CompletedTask;

    /// <summary><see cref="OnErrorAsync"/> waits for it.</summary>
    public Task ErrorHandled { get; set; } = Task.CompletedTask;

    public StreamSubscriptionHandle<T> Handle { get; set; } = null!;

    public ConcurrentQueue<Exception> Errors { get; } = new();

    public T[] Items => [.. _events.Select(static one => one.Item)];

    public StreamSequenceToken[] Tokens => [.. _events.Select(static one => one.Token)];

    public object?[] Tenants => [.. _events.Select(static one => one.Tenant)];

    /// <summary>Lets the handler throw for an event, and waits until it has.</summary>
    public Task FailAt(T failing)
    {
        var hasFailed = false;
        Handler = item =>
        {
            hasFailed = Equals(item, failing);
            return hasFailed ? throw new IOException("database") : Task.CompletedTask;
        };
        return MeshFixture.Eventually($"the handler has failed at {failing}", () => hasFailed);
    }

    /// <summary>Waits for as many events as expected, and compares them.</summary>
    public async Task AssertGetsAsync(params T[] expected)
    {
        await MeshFixture.Eventually($"{expected.Length} events have arrived", () => _events.Count >= expected.Length);
        Assert.Equal(expected, Items);
    }

    public async Task OnNextAsync(T item, StreamSequenceToken? token = null)
    {
        await Handler(item);
        _events.Enqueue((item, token!, RequestContext.Get("tenant")));
    }

    public Task OnErrorAsync(Exception ex)
    {
        Errors.Enqueue(ex);
        return ErrorHandled;
    }
}

/// <summary>The inboxes of grains by their keys. They outlive activations and silos, as stored state does.</summary>
public sealed class Ledger
{
    private readonly ConcurrentDictionary<string, Inbox<int>> _inboxes = new();

    public Inbox<int> Of(string key) => _inboxes.GetOrAdd(key, static _ => new());

    public Inbox<int> Of(StreamId stream) => Of(stream.GetKeyAsString()!);
}
