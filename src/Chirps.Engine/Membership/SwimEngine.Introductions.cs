using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Asking reported names whether they run. Each costs a handshake, so a new member asks the others at its own pace, and they wait for it.</content>
public sealed partial class SwimEngine
{
    private const int SizeFactorMax = 8;

    /// <summary>Each exchange brings back the names that never answer.</summary>
    private const int IntroductionExchangesMax = 20;

    /// <summary>Whether this node has asked all members that it learned of when it joined.</summary>
    private bool _isIntroduced;

    /// <summary>Whether the names in the seed's table are settled. Later ones, which may be invented, must not delay verdicts.</summary>
    private bool _hasAskedFirstNames;

    private int _introductionExchanges;
    private MeshInstant _lastAsking;
    private MeshInstant _nextIntroductionCheck;

    /// <summary>By how much to put off a dial that all members would make at once: 1 with up to 32 members, and 8 from 128 on.</summary>
    public int SizeFactor => SavesGossip ? Math.Min(_members.PresentCount / LargeMesh, SizeFactorMax) : 1;

    /// <summary>Whether this node is busy with its first handshakes in a large mesh. It may still have only its seed as a member.</summary>
    private bool IsJoiningLargeMesh => !_hasAskedFirstNames && _members.PresentCount + _candidates.Count > FullGossipMembersMax;

    /// <summary>By how much to slow down asking reported names. All members hear the same reports, except a new one, which must introduce itself.</summary>
    private int CandidateFactor => _isIntroduced ? SizeFactor : 1;

    /// <summary>Returns until when a process that gossip has just named may introduce itself; <see langword="null"/> if it is asked at once.</summary>
    /// <remarks>A new member pings all others. If they pinged it too, it would need two handshakes for each, which overloads it in a large mesh.</remarks>
    private MeshInstant? IntroductionEnd(MeshInstant now)
    {
        if (_members.PresentCount < LargeMesh)
        {
            return null;
        }

        // Random, so that a process that is late is not dialed by all at once.
        var wait = _introductionTime * Slowdown;
        return now + (CandidateFactor == 1 ? wait : wait + (_introductionTime * CandidateFactor * (1 + _random.NextDouble())));
    }

    /// <summary>Pings the names that other members reported. The ping carries this node's own fact, so both know each other after one round trip.</summary>
    private void PingCandidates(MeshInstant now)
    {
        while (!IsLeaving && _candidates.Count > 0 && _candidates.TryNext(now, out var next, _ackLatency.Factor, CandidateFactor))
        {
            var message = Head(MessageKind.Ping, ++_sequence);
            message.TargetName = next.NameUtf8;
            message.TargetGeneration = next.Key.Generation;
            Send(message, new Peer(_members.Find(next.NameUtf8), next.Id, next.Address), urgent: true, _self);
            _ackLatency.Sent(_sequence, now);
            _counters.PingsSent++;

            // An ack through a helper is recognized by this number.
            next.Sequence = _sequence;
            if (next.Attempts > 1 && _ackLatency.Lateness == TimeSpan.Zero)
            {
                AskHelpersToPing(now, next);
            }
        }

        ContinueIntroduction(now);
    }

    /// <summary>Compares tables each second until no name is left to ask. A new member so finds those that it has missed or given up, which would dial it much later.</summary>
    private void ContinueIntroduction(MeshInstant now)
    {
        if (_candidates.IsAsking)
        {
            _lastAsking = now;
        }

        _hasAskedFirstNames |= _isIntroduced || (IsJoined && !_candidates.IsAsking && _members.PresentCount > 1);
        if (_isIntroduced || !SavesGossip || now < _nextIntroductionCheck)
        {
            return;
        }

        _nextIntroductionCheck = now + (_introductionTime * Slowdown);
        _isIntroduced = now - _lastAsking > _introductionTime * 2 || _introductionExchanges == IntroductionExchangesMax;
        if (!_isIntroduced && !_candidates.HasWaiting)
        {
            _introductionExchanges++;
            ExchangeSoon(now, partner: null);
        }
    }

    /// <summary>Asks helpers to ping a name that does not answer. Perhaps only this node cannot reach it, and other members can vouch for it.</summary>
    private void AskHelpersToPing(MeshInstant now, Candidates.Candidate candidate)
    {
        foreach (var helper in _picker.Pick(now, _settings.IndirectProbes, PeerFilter.Alive, _self))
        {
            var message = Head(MessageKind.PingRequest, candidate.Sequence);
            message.TargetName = candidate.NameUtf8;
            message.TargetGeneration = candidate.Key.Generation;
            message.TargetAddress = candidate.Address;
            Send(message, Peer.Of(helper), urgent: true);
            _counters.PingRequestsSent++;
        }
    }
}
