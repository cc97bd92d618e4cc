using System.Collections.Concurrent;
using System.Text;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <summary>Collects what the members say about voters, in their key-values and in notices of their stop, and publishes the view of this node. Thread-safe.</summary>
internal sealed class MeshObserver(INodeContext mesh, TimeProvider time)
{
    private readonly long _startedAt = time.GetTimestamp();
    private readonly Lock _stopsGate = new(); // for changes
    private readonly ConcurrentDictionary<MemberId, StopNotice> _stops = [];
    private volatile StopPhase _stop;
    private volatile PublishedViews? _views;
    private volatile bool _hasHeardSigner;
    private VoterView? _published;

    /// <summary>Raised when the node may have something new to decide.</summary>
    public ChangeSignal Changed { get; } = new();

    public MeshInstant Now => MeshInstant.Zero + time.GetElapsedTime(_startedAt);

    /// <summary>This process, and how far its stop has come.</summary>
    public LeaveRequest OwnNotice => new(mesh.Self, mesh.Membership.Self.Generation, _stop);

    /// <inheritdoc cref="Situation.IsSuperseded" />
    public bool IsSuperseded => mesh.IsSuperseded;

    /// <inheritdoc cref="Electorate.Signer" />
    /// <remarks>One that has ended after this node had heard from it is not waited for, because the first lease may be requested months later.</remarks>
    public Elector? Signer
    {
        get
        {
            var mayRun = mesh.Membership.TryGet(mesh.Signer, out var signer) && signer.Status <= MemberStatus.Suspect;
            return mesh.Signer.IsDefault || (_hasHeardSigner && !mayRun) ? null : new Elector(mesh.Signer.ToString(), mesh.Signer);
        }
    }

    /// <summary>Raises <see cref="Changed"/> for each view that a member publishes, until the result is disposed.</summary>
    public IDisposable Watch(CancellationToken cancellationToken)
    {
        var views = mesh.WatchState(ReservedKeys.Voter);
        _ = Changed.FollowAsync(views.Changes, cancellationToken);
        return views;
    }

    /// <summary>Publishes the view of this node if it has changed. Calls must not overlap.</summary>
    public async Task PublishAsync(VoterView view, CancellationToken cancellationToken)
    {
        if (view != _published)
        {
            await mesh.SetReservedAsync(ReservedKeys.Voter, Encoding.UTF8.GetBytes(view.Encode()), cancellationToken).ConfigureAwait(WorkThread.IsCurrent);
            _published = view;
        }
    }

    /// <summary>Returns the mesh as this node sees it now.</summary>
    public MeshSnapshot Observe(VoterView own)
    {
        var (now, membership, published) = (time.GetUtcNow(), mesh.Membership, Published());
        return new MeshSnapshot(own.Self.Node, membership.Members.Select(member =>
        {
            var state = published.ByOwner.GetValueOrDefault(member.Id);
            var hasPublished = published.ByProcess.TryGetValue((member.Id, member.Generation), out var view);
            var participant = member.Id == own.Self.Node
                ? new Participant(member.Id, member.Status, time.GetElapsedTime(_startedAt), own)
                : new Participant(member.Id, member.Status, now - membership.Since(member), view)
                {
                    IsStarting = hasPublished && view is null,
                    HasKeyValues = state?.Generation == member.Generation,
                };
            if (member.Id == mesh.Signer && participant is { HasKeyValues: true, IsStarting: false })
            {
                _hasHeardSigner = true;
            }

            var disk = member.Id == own.Self.Node ? mesh.Disk : MemberDisk.Of(member, state);
            var standing = (member.Id == own.Self.Node ? mesh.Standing : MemberStanding.Read(state)).With(disk);
            return WithStop(participant, member) with
            {
                Zone = MemberLabels.Of(member, state).Zone,
                IsLasting = standing == Standing.Qualified,
                IsApplicationStarting = standing == Standing.Starting,
                IsTemporary = disk == DiskKind.Temporary,
            };
        }));
    }

    /// <summary>Records that the stop of this node has reached a phase.</summary>
    /// <returns><see langword="false"/> if it had reached it before.</returns>
    public bool TryAdvance(StopPhase phase)
    {
        lock (_stopsGate)
        {
            if (_stop >= phase)
            {
                return false;
            }

            _stop = phase;
            Record(OwnNotice);
            return true;
        }
    }

    /// <summary>Records that a member is stopping. Ignores an outdated notice.</summary>
    public void Record(LeaveRequest notice)
    {
        var members = mesh.Membership;
        lock (_stopsGate)
        {
            var known = _stops.GetValueOrDefault(notice.Node);
            if (!members.TryGet(notice.Node, out _) || known?.Generation > notice.Generation || (known?.Generation == notice.Generation && known.Phase >= notice.Phase))
            {
                return;
            }

            foreach (var forgotten in _stops.Keys.Where(node => !members.TryGet(node, out _)))
            {
                _stops.TryRemove(forgotten, out _);
            }

            _stops[notice.Node] = new StopNotice(notice.Generation, notice.Phase, known?.Generation == notice.Generation ? known.BeganAt : Now);
        }

        Changed.Raise();
    }

    private Participant WithStop(Participant participant, Member member) => _stops.TryGetValue(member.Id, out var stop) && stop.Generation == member.Generation
        ? participant with { Stop = stop.Phase, StoppingFor = Now - stop.BeganAt }
        : participant;

    /// <summary>Returns what the members have published. Decoded again only after a key-value has changed.</summary>
    private PublishedViews Published()
    {
        var states = mesh.ClusterState;
        if (_views is { } known && ReferenceEquals(known.States, states))
        {
            return known;
        }

        var views = new Dictionary<(MemberId, Generation), VoterView?>();
        foreach (var state in states)
        {
            if (state.Find(ReservedKeys.Voter) is { } entry)
            {
                var view = VoterView.Decode(Encoding.UTF8.GetString(entry.Value.Span));
                views[(state.Owner, state.Generation)] = view?.Self.Node == state.Owner ? view : null;
            }
        }

        return _views = new PublishedViews(states, views, states.ToDictionary(static state => state.Owner));
    }

    private sealed record StopNotice(Generation Generation, StopPhase Phase, MeshInstant BeganAt);

    /// <summary>The decoded key-values of the members. A process that is still starting has the key, but no view.</summary>
    private sealed record PublishedViews(IReadOnlyList<NodeStateView> States, Dictionary<(MemberId, Generation), VoterView?> ByProcess, Dictionary<MemberId, NodeStateView> ByOwner);
}
