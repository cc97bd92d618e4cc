using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Chirps.Consensus.Owners;

/// <summary>Implements <see cref="IOwners"/> with the live members.</summary>
internal sealed class OwnerService(IMesh mesh) : IOwners
{
    private static readonly TimeSpan _deadline = TimeSpan.FromSeconds(5);

    private IReadOnlyList<MemberInfo>? _members;
    private OwnerView _view = new([]);

    public OwnerView Current
    {
        get
        {
            // The mesh replaces the list with each change, so the view is computed once per change.
            var members = mesh.Members;
            if (!ReferenceEquals(members, Volatile.Read(ref _members)))
            {
                var view = new OwnerView(members.Where(OwnerView.IsIn).Select(static member => member.Id));
                _view = view.Number == _view.Number ? _view : view;
                Volatile.Write(ref _members, members);
            }

            return _view;
        }
    }

    public async IAsyncEnumerable<OwnerChange> WatchAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var before = Current;
        await foreach (var _ in mesh.WatchMembershipAsync(cancellationToken).ConfigureAwait(false))
        {
            var after = Current;
            if (after.Number != before.Number)
            {
                yield return new OwnerChange(before, after);
                before = after;
            }
        }
    }

    public async Task<TReply> RequestAsync<TRequest, TReply>(string key, TRequest request, string topic, TimeSpan? deadline = null, CancellationToken cancellationToken = default)
    {
        var (since, time, asked) = (Stopwatch.GetTimestamp(), deadline ?? _deadline, new HashSet<NodeId>());
        while (true)
        {
            var view = Current;
            var owner = view.OwnersOf(key, Math.Max(1, view.Nodes.Count)).First(node => asked.Count >= view.Nodes.Count || !asked.Contains(node));
            try
            {
                return await mesh.RequestAsync<TRequest, TReply>(owner, request, topic, time - Stopwatch.GetElapsedTime(since), cancellationToken).ConfigureAwait(false);
            }
            catch (MeshRequestException exception) when (!exception.MayHaveBeenHandled && asked.Add(owner) && asked.Count < view.Nodes.Count && Stopwatch.GetElapsedTime(since) < time)
            {
                // Try the next owner.
            }
        }
    }
}
