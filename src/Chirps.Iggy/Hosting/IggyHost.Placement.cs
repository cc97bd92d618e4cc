using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <content>Moves the store off a temporary disk, as <see cref="HostPlacement"/> decides.</content>
internal sealed partial class IggyHost
{
    /// <summary>The pause before another move to a member that has not taken the store. Each attempt may copy all files.</summary>
    private static readonly TimeSpan _movePause = TimeSpan.FromMinutes(1);

    private readonly Dictionary<MemberId, MeshInstant> _askedAt = [];
    private volatile bool _isPinned; // whether an operator has moved the store to this node
    private volatile bool _holdsStore; // from when a store begins to arrive or to open, until it is given up

    /// <summary>Whether a stopping node should wait: a store is on its way to it, or another member can take the one on its temporary disk.</summary>
    public bool HasPendingMove
    {
        get
        {
            if (!_holdsStore)
            {
                return false;
            }

            return _isReceiving || _move is not null || HostPlacement.Targets(_candidacy.Current, _isPinned, MeshHosting.Of(_node)).Any();
        }
    }

    private bool IsTemporary => _candidacy.Current.Disk == DiskKind.Temporary;

    /// <summary>Requests a move if the store belongs on another member, and otherwise warns of the temporary disk.</summary>
    private void PlaceStore(MeshHosting others)
    {
        var self = _candidacy.Current;
        var targets = HostPlacement.Targets(self, _isPinned, others).ToArray();
        foreach (var gone in _askedAt.Keys.Except(targets).ToArray())
        {
            _askedAt.Remove(gone);
        }

        // Try the targets in turn. Skip those that already run a server: the election decides between two servers.
        var pause = self.IsStopping ? _retryPause : _movePause;
        var due = targets.Where(member => !_askedAt.TryGetValue(member, out var asked) || Now - asked >= pause).OrderBy(member => _askedAt.GetValueOrDefault(member));
        var target = due.FirstOrDefault(member => StatusOf(member) == MemberStatus.Alive && !others.Servers.Any(server => server.Host == member));
        if (_isAnnounced && !target.IsDefault)
        {
            _askedAt[target] = Now;
            lock (_commands)
            {
                _move ??= new MoveRequest(target, IsAutomatic: true);
            }
        }
        else if (targets.All(_askedAt.ContainsKey))
        {
            _temporary.Watch(_served!);
        }
    }
}
