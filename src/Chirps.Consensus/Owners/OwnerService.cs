using System.Runtime.CompilerServices;
using Chirps.Hosting;

namespace Chirps.Consensus.Owners;

/// <summary>Implements <see cref="IOwners"/> with the live members, or with the ready ones of a role.</summary>
internal sealed class OwnerService(IMesh mesh) : IOwners
{
    private static readonly TimeSpan _deadline = TimeSpan.FromSeconds(5);

    private volatile KnownView _known = new([], new OwnerView([]));

    public OwnerView Current
    {
        get
        {
            // The mesh replaces the list with each change, so the view is computed once per change.
            var (known, members) = (_known, NeedsReady ? mesh.ReadyMembers(Role) : mesh.Members);
            if (!ReferenceEquals(members, known.Members))
            {
                var view = OwnerView.Of(members);
                _known = known = new KnownView(members, view.HasSameOwners(known.View) ? known.View : view);
            }

            return known.View;
        }
    }

    private bool NeedsReady { get; init; }

    private string? Role { get; init; }

    public IOwners AmongReady(string? role = null) => new OwnerService(mesh) { NeedsReady = true, Role = role };

    public async IAsyncEnumerable<OwnerChange> WatchAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var before = Current;
        IAsyncEnumerable<object> changes = NeedsReady ? mesh.WatchReadyMembersAsync(Role, cancellationToken) : mesh.WatchMembershipAsync(cancellationToken);
        await foreach (var _ in changes.ConfigureAwait(false))
        {
            var after = Current;
            if (!after.HasSameOwners(before))
            {
                yield return new OwnerChange(before, after);
                before = after;
            }
        }
    }

    public Task<TReply> RequestAsync<TRequest, TReply>(string key, TRequest request, string topic, TimeSpan? deadline = null, CancellationToken cancellationToken = default)
        => RequestAsync<TRequest, TReply>(key, request, topic, new MeshRequestOptions { Deadline = deadline }, cancellationToken);

    public Task<TReply> RequestAsync<TRequest, TReply>(string key, TRequest request, string topic, MeshRequestOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        return mesh is Mesh own ? AskSerializedAsync(own) : AskAsync(request);

        async Task<TReply> AskSerializedAsync(Mesh serializing)
        {
            options = serializing.WithAmbient(options);
            using var encoded = serializing.WriteRequest(topic, request);
            return await AskAsync(encoded.Bytes).ConfigureAwait(false);
        }

        Task<TReply> AskAsync<T>(T value)
            => RequestFailover.AskAsync<T, TReply>(mesh, OwnersInTurn(key, topic), value, topic, options with { Deadline = options.Deadline ?? _deadline }, cancellationToken);
    }

    /// <summary>Yields the owners of a key. Each one is taken from the view of that moment, because the failure of the one before may have changed it.</summary>
    private IEnumerable<NodeId> OwnersInTurn(string key, string topic)
    {
        var asked = new HashSet<NodeId>();
        while (Current.OwnersOf(key, asked.Count + 1).Where(node => !asked.Contains(node)).Cast<NodeId?>().FirstOrDefault() is { } owner)
        {
            yield return owner;
            asked.Add(owner);
        }

        if (asked.Count == 0)
        {
            var missing = Role is null ? "No member is ready" : $"No member with the role '{Role}' is ready";
            throw new MeshRequestException($"{missing}, so a request for topic '{topic}' was not sent.", MeshRequestFailure.NoHandler, mayHaveBeenHandled: false, default, topic);
        }
    }

    private sealed record KnownView(IReadOnlyList<MemberInfo> Members, OwnerView View);
}
