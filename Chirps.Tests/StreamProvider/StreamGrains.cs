using System.Globalization;
using Orleans.Streams;
using Orleans.Streams.Core;
using Orleans.Streams.Filtering;
using Orleans.Streams.PubSub;

namespace Chirps.Tests.StreamProvider;

public interface IAuditor : IGrainWithStringKey
{
    Task Subscribe(StreamId stream);

    Task SubscribeFrom(StreamId stream, StreamSequenceToken token, bool deactivates);

    /// <summary>Resumes all subscriptions to a stream, and returns their number.</summary>
    Task<int> ResumeAll(StreamId stream, StreamSequenceToken? token = null);

    Task Unsubscribe(StreamId stream);

    Task Publish(StreamId stream, int number);

    Task Deactivate();
}

public interface INeighbor : IGrainWithStringKey
{
    Task Subscribe(StreamId stream, bool usesManager);
}

public interface IAccountEvent;

[GenerateSerializer]
public sealed record Deposited(decimal Amount, IAuditor? Auditor = null) : IAccountEvent;

[GenerateSerializer]
public readonly record struct Closed((string Reason, double Fee) Details) : IAccountEvent;

/// <summary>Subscribes explicitly, or is subscribed by others.</summary>
public sealed class Auditor(Ledger ledger) : Grain, IAuditor, IStreamSubscriptionObserver
{
    public override Task OnActivateAsync(CancellationToken cancellationToken) => ledger.Of(this.GetPrimaryKeyString()).Activating();

    public Task Subscribe(StreamId stream) => this.GetStreamProvider(StreamCluster.Events).GetStream<int>(stream).SubscribeAsync(ledger.Of(this.GetPrimaryKeyString()));

    public async Task SubscribeFrom(StreamId stream, StreamSequenceToken token, bool deactivates)
    {
        await this.GetStreamProvider(StreamCluster.Events).GetStream<int>(stream).SubscribeAsync(ledger.Of(this.GetPrimaryKeyString()), token);
        await (deactivates ? Deactivate() : Task.CompletedTask);
    }

    public async Task<int> ResumeAll(StreamId stream, StreamSequenceToken? token)
        => (await Task.WhenAll((await HandlesOf(stream)).Select(handle => handle.ResumeAsync(ledger.Of(this.GetPrimaryKeyString()), token)))).Length;

    public async Task Unsubscribe(StreamId stream) => await Task.WhenAll((await HandlesOf(stream)).Select(static handle => handle.UnsubscribeAsync()));

    public Task Publish(StreamId stream, int number) => this.GetStreamProvider(StreamCluster.Events).GetStream<int>(stream).OnNextAsync(number);

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(ledger.Of(this.GetPrimaryKeyString()));

    private Task<IList<StreamSubscriptionHandle<int>>> HandlesOf(StreamId stream) => this.GetStreamProvider(StreamCluster.Events).GetStream<int>(stream).GetAllSubscriptionHandles();
}

public interface IPrompted : IGrainWithStringKey
{
    Task Subscribe(StreamId stream);
}

/// <summary>Has an observer only after its program has called it.</summary>
public sealed class Prompted(Ledger ledger) : Grain, IPrompted
{
    public Task Subscribe(StreamId stream) => this.GetStreamProvider(StreamCluster.Events).GetStream<int>(stream).SubscribeAsync(ledger.Of(this.GetPrimaryKeyString()));
}

public interface IForgetful : IGrainWithStringKey
{
    Task Activate();
}

/// <summary>Expects its subscription to be lost when the silos stop, and never resumes it.</summary>
public sealed class Forgetful(Ledger ledger) : Grain, IForgetful
{
    public override Task OnActivateAsync(CancellationToken cancellationToken)
        => this.GetStreamProvider(StreamCluster.Events).GetStream<int>("prices", "tea").SubscribeAsync(ledger.Of(this.GetPrimaryKeyString()));

    public Task Activate() => Task.CompletedTask;
}

[ImplicitStreamSubscription(Namespace)]
public sealed class AccountReader(Ledger ledger) : Grain, IGrainWithGuidKey, IStreamSubscriptionObserver
{
    public const string Namespace = "accounts";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(ledger.Of(handleFactory.StreamId));
}

/// <summary>Uses a stream when it is activated, which is before Orleans calls <see cref="OnSubscribed"/>.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class EarlyReader(Ledger ledger) : Grain, IGrainWithGuidKey, IStreamSubscriptionObserver
{
    public const string Namespace = "early";

    public override Task OnActivateAsync(CancellationToken cancellationToken)
        => this.GetStreamProvider(StreamCluster.Events).GetStream<int>("plain", this.GetPrimaryKey()).GetAllSubscriptionHandles();

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(ledger.Of(handleFactory.StreamId));
}

/// <summary>Deactivates after each event, and resumes with the token of the last one.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class ShortLivedReader(Ledger ledger) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public const string Namespace = "short-lived";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
    {
        var inbox = ledger.Of(handleFactory.StreamId);
        return handleFactory.Create<int>().ResumeAsync(HandleAsync, inbox.OnErrorAsync, inbox.Tokens.LastOrDefault());

        Task HandleAsync(int number, StreamSequenceToken? token)
        {
            DeactivateOnIdle();
            return inbox.OnNextAsync(number, token);
        }
    }
}

/// <summary>Subscribes to another stream in the namespace of its implicit subscription.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class Neighbor(Ledger ledger) : Grain, INeighbor, IStreamSubscriptionObserver
{
    public const string Namespace = "neighbors";

    public Task Subscribe(StreamId stream, bool usesManager)
    {
        var provider = this.GetStreamProvider(StreamCluster.Events);
        return usesManager && provider.TryGetStreamSubscriptionManager(out var manager)
            ? manager.AddSubscription(provider.Name, stream, GrainReference)
            : provider.GetStream<int>(stream).SubscribeAsync(ledger.Of(this.GetPrimaryKeyString()));
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(ledger.Of(this.GetPrimaryKeyString()));
}

/// <summary>Passes the multiples of the subscription's number.</summary>
public sealed class MultiplesFilter : IStreamFilter
{
    public bool ShouldDeliver(StreamId streamId, object item, string? filterData) => filterData is null || (int)item % int.Parse(filterData, CultureInfo.InvariantCulture) == 0;
}
