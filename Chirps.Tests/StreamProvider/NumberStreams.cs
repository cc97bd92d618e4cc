using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Tests.StreamProvider;

/// <summary>Streams of small numbers, whatever the type of a provider's events is.</summary>
internal abstract class NumberStreams
{
    public static NumberStreams Of(string provider) => provider switch
    {
        ChirpsStreams.Provider => new Typed<MeshMessage>(ChirpsStreams.Messages, static message => message.Payload.Span[0], SendAsync),
        ChirpsStreams.DurableProvider => Stored(provider, ChirpsStreams.Durable, static entry => entry.Payload.Span[0], static number => new DurableEntry(new[] { number })),
        _ => Stored(provider, static name => StreamId.Create("numbers", name), static number => number, static number => (int)number),
    };

    public abstract Task SubscribeAsync(IStreamProvider streams, string name, Inbox<int> inbox);

    public abstract Task ResumeAsync(IStreamSubscriptionHandleFactory handles, Inbox<int> inbox);

    public abstract Task UnsubscribeAsync(IStreamProvider streams, string name);

    public abstract Task<int> CountAsync(IStreamProvider streams, string name);

    public abstract Task PublishAsync(IServiceProvider silo, string name, byte number);

    private static Typed<T> Stored<T>(string provider, Func<string, StreamId> idOf, Func<T, int> read, Func<byte, T> write)
        => new(idOf, read, (silo, name, number) => silo.GetRequiredKeyedService<IStreamProvider>(provider).GetStream<T>(idOf(name)).OnNextAsync(write(number)));

    private static async Task SendAsync(IServiceProvider silo, string topic, byte number)
    {
        var mesh = silo.GetRequiredService<IMesh>();
        Assert.Equal(SendOutcome.Delivered, (await mesh.SendToAsync(mesh.Self.Id, new[] { number }, MessageProfile.Control, topic)).Outcome);
    }

    private sealed class Typed<T>(Func<string, StreamId> idOf, Func<T, int> read, Func<IServiceProvider, string, byte, Task> publish) : NumberStreams
    {
        public override Task SubscribeAsync(IStreamProvider streams, string name, Inbox<int> inbox)
            => streams.GetStream<T>(idOf(name)).SubscribeAsync((item, token) => inbox.OnNextAsync(read(item), token), inbox.OnErrorAsync);

        public override Task ResumeAsync(IStreamSubscriptionHandleFactory handles, Inbox<int> inbox)
            => handles.Create<T>().ResumeAsync((item, token) => inbox.OnNextAsync(read(item), token), inbox.OnErrorAsync);

        public override async Task UnsubscribeAsync(IStreamProvider streams, string name)
            => await Assert.Single(await streams.GetStream<T>(idOf(name)).GetAllSubscriptionHandles()).UnsubscribeAsync();

        public override async Task<int> CountAsync(IStreamProvider streams, string name) => (await streams.GetStream<T>(idOf(name)).GetAllSubscriptionHandles()).Count;

        public override Task PublishAsync(IServiceProvider silo, string name, byte number) => publish(silo, name, number);
    }
}
