using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Finding the mesh of the previous process.</content>
/// <remarks>
/// A remembered address may belong to a node of another mesh by now, and a join would merge the two. So this node first asks for the table there, in a datagram without
/// facts, from which the receiver learns of no member. It joins only if the receiver is, or knows, a member that the previous process knew.
/// </remarks>
public sealed partial class SwimEngine
{
    /// <summary>How long a node without seeds waits for an answer of the members it knew before its start.</summary>
    private static readonly TimeSpan _rejoinTime = TimeSpan.FromSeconds(2);

    /// <summary>How long it keeps trying them.</summary>
    private static readonly TimeSpan _formerRetention = TimeSpan.FromMinutes(10);

    private MemberId[] _formerNames = [];
    private MeshInstant? _aloneFrom; // when a node without seeds stops waiting for members it knew before its start
    private MeshInstant? _formerUntil; // when it stops trying them

    /// <summary>The first node of another mesh that has answered at a remembered address; <see langword="null"/> while there is none.</summary>
    public PeerSource? Stranger { get; private set; }

    /// <summary>
    /// Tries the members that the previous process knew, as if they were seeds, for ten minutes. Until one answers,
    /// a node without seeds forms a separate mesh, which then joins theirs.
    /// </summary>
    /// <param name="now">The current instant.</param>
    /// <param name="former">Their addresses.</param>
    public void Rejoin(MeshInstant now, IReadOnlyList<MemberAddress> former) => Rejoin(now, former, []);

    /// <summary>As <see cref="Rejoin(MeshInstant, IReadOnlyList{MemberAddress})"/>, but joins only a node that has or knows one of the members' names.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="former">Their addresses, in the order to try them.</param>
    /// <param name="names">Their names. Without any, every node at those addresses is accepted.</param>
    public void Rejoin(MeshInstant now, IReadOnlyList<MemberAddress> former, IReadOnlyList<MemberId> names)
    {
        ArgumentNullException.ThrowIfNull(former);
        ArgumentNullException.ThrowIfNull(names);
        now = BeginInput(now);
        if (IsLeaving || former.Count == 0)
        {
            return;
        }

        _aloneFrom = _seeds.Count == 0 ? now + _rejoinTime : null;
        _formerUntil = now + _formerRetention;
        _formerNames = [.. names.Where(name => name != _self.Id)];
        if (_seeds.AddFormer(former, _self.Address, needProof: _formerNames.Length > 0))
        {
            AskSeeds(now);
        }
    }

    /// <summary>Drops former members after their time: machines that no longer exist must not be contacted forever.</summary>
    private void ForgetFormer(MeshInstant now)
    {
        if (now >= _formerUntil)
        {
            _formerUntil = null;
            _seeds.ForgetFormer();
        }
    }

    private void AskWhoIsAt(MemberAddress address)
    {
        var buffer = BeginDatagram(Head(MessageKind.AntiEntropy, ++_sequence, MessageFlags.RequestTable), out var writer);
        Post(buffer, writer.Written, Peer.At(address), urgent: false);
    }

    /// <summary>Returns whether part of a table may be merged. From a remembered address, it must show that its sender belongs to this mesh; this node then joins there.</summary>
    private bool AcceptsTable(PeerSource from, ReadOnlySpan<byte> sender, ReadOnlySpan<byte> facts, MessageFlags flags)
    {
        if (!_seeds.NeedsProof(from.Address))
        {
            return true;
        }

        if (IsOfThisMesh(sender) || NamesThisMesh(facts))
        {
            _seeds.Prove(from.Address);
            if (!IsLeaving)
            {
                AskSeed(from.Address);
            }

            return true;
        }

        if ((flags & MessageFlags.Answer) != 0 && MemberId.TryParse(sender, out var id))
        {
            Stranger ??= new PeerSource(id, from.Address);
        }

        return false;
    }

    private bool NamesThisMesh(ReadOnlySpan<byte> facts)
    {
        while (SwimCodec.TryNextFact(ref facts, out var fact))
        {
            // A node of another mesh may have this node's name, but only a member knows this process.
            var isKnown = _self.Id.Is(fact.Name) ? fact.Key.Generation == _self.Key.Generation : IsOfThisMesh(fact.Name);
            if (isKnown)
            {
                return true;
            }
        }

        return false;
    }

    private bool IsOfThisMesh(ReadOnlySpan<byte> name)
    {
        foreach (var former in _formerNames)
        {
            if (former.Is(name))
            {
                return true;
            }
        }

        return _members.Find(name) is not null || _candidates.Contains(name);
    }
}
