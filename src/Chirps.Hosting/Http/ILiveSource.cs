namespace Chirps.Hosting.Http;

/// <summary>The source of the live HTTP streams. Callbacks must return quickly. Dispose the result of a call to stop its callbacks.</summary>
internal interface ILiveSource
{
    /// <summary>Reports each new change of the membership.</summary>
    Task<IAsyncDisposable> WatchMembershipAsync(Action<MembershipEvent> take);

    /// <summary>Reports each new message of a topic.</summary>
    Task<IAsyncDisposable> SubscribeAsync(string topic, Action<MeshMessage> take);
}
