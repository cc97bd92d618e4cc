using System.Diagnostics.CodeAnalysis;
using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>Names that other members reported and that have not answered this node yet, so they are not members. Determines which to ask next.</summary>
/// <remarks>
/// Each costs a handshake, so only as many are asked at a time as leave this node able to answer a probe.
/// Running ones answer at once and make room for the next, so a large cluster forms quickly.
/// Invented ones delay the others only until they time out.
/// </remarks>
/// <param name="capacity">The maximum number of names; when full, no others are accepted until some are settled.</param>
/// <param name="rttTimeout">How long a probe waits for its answer.</param>
internal sealed class Candidates(int capacity, TimeSpan rttTimeout)
{
    /// <summary>The maximum number asked at a time.</summary>
    private const int AskedMax = 64;

    private const int AttemptsMax = 3;

    /// <summary>How many members must have reached a name that does not answer this node itself. A single one could have invented it.</summary>
    private const int ConfirmationsMin = 2;

    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(1);

    /// <summary>About the processor time of a new connection.</summary>
    private static readonly TimeSpan _handshakeCost = TimeSpan.FromMilliseconds(10);

    private readonly Dictionary<string, Candidate> _byName = new(Utf8NameComparer.Instance);

    // A name is in _byName until it is settled. It is also in one of the queues: in _deferred until it may be asked,
    // in _waiting until it is asked, then in _asked, in the order of asking, until it times out.
    private readonly PriorityQueue<Candidate, MeshInstant> _deferred = new();
    private readonly Queue<Candidate> _waiting = new();
    private readonly Queue<Candidate> _asked = new();

    private int _unanswered; // names in _asked that are not settled

    /// <summary>The number of names.</summary>
    public int Count => _byName.Count;

    /// <summary>Whether an answer is awaited.</summary>
    public bool IsAsking => _unanswered > 0;

    /// <summary>Whether names wait for their turn.</summary>
    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>Adds a name that another member reported, or updates it with a newer fact. A new one is not asked before <paramref name="notBefore"/>.</summary>
    /// <returns><see langword="false"/> when there are too many, or the name is invalid.</returns>
    public bool TryAdd(ReadOnlySpan<byte> name, FactKey key, MemberAddress address, MeshInstant? notBefore = null)
    {
        if (_byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out var known))
        {
            if (key > known.Key)
            {
                known.Key = key;
                known.Address = address;
            }

            return true;
        }

        if (_byName.Count >= capacity || !MemberId.TryParse(name, out var id))
        {
            return false;
        }

        var candidate = new Candidate(id, key, address);
        _byName.Add(id.ToString(), candidate);
        if (notBefore is { } first)
        {
            _deferred.Enqueue(candidate, first);
        }
        else
        {
            _waiting.Enqueue(candidate);
        }

        return true;
    }

    public bool Contains(ReadOnlySpan<byte> name) => _byName.GetAlternateLookup<ReadOnlySpan<byte>>().ContainsKey(name);

    /// <summary>Removes a name after a message from it.</summary>
    public bool TryTake(ReadOnlySpan<byte> name, [NotNullWhen(true)] out Candidate? candidate)
    {
        if (!_byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out candidate))
        {
            return false;
        }

        Settle(candidate);
        return true;
    }

    /// <summary>Counts a member that got an answer from a name that was asked, and removes the name once enough members did.</summary>
    public bool TryConfirmByHelper(uint sequence, MemberId helper, [NotNullWhen(true)] out Candidate? candidate)
    {
        candidate = null;
        foreach (var asked in _asked)
        {
            if (asked.IsAsked && asked.Sequence == sequence && helper != asked.Id && !asked.ConfirmedBy.Contains(helper))
            {
                asked.ConfirmedBy.Add(helper);
                candidate = asked.ConfirmedBy.Count >= ConfirmationsMin ? asked : null;
                break;
            }
        }

        if (candidate is not null)
        {
            Settle(candidate);
        }

        return candidate is not null;
    }

    /// <summary>Takes the next name to ask.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="next">The name to ask.</param>
    /// <param name="slowness">How many times slower than usual answers are. Then fewer names are asked at a time, and each has that much more time.</param>
    /// <param name="sizeFactor">How many times fewer names to ask, because other members ask the same ones. Their time only doubles, or dead names would hold up the rest.</param>
    /// <returns>Whether there is one.</returns>
    public bool TryNext(MeshInstant now, [NotNullWhen(true)] out Candidate? next, double slowness = 1, int sizeFactor = 1)
    {
        var most = Math.Clamp(rttTimeout / _handshakeCost / slowness / sizeFactor, 1, AskedMax);
        var timeout = _answerTimeout * slowness * Math.Min(sizeFactor, 2);
        while (_deferred.TryPeek(out _, out var first) && first <= now)
        {
            _waiting.Enqueue(_deferred.Dequeue());
        }

        // The queues may still hold names that have been settled. Skipping them when their turn comes is cheaper than searching for them.
        while (_asked.TryPeek(out var oldest) && (oldest.IsSettled || now - oldest.AskedAt >= timeout))
        {
            _asked.Dequeue();
            if (oldest.IsSettled)
            {
                continue;
            }

            _unanswered--;
            oldest.IsAsked = false;
            if (oldest.Attempts < AttemptsMax)
            {
                _waiting.Enqueue(oldest);
            }
            else
            {
                Settle(oldest);
            }
        }

        while (_unanswered < most && _waiting.TryDequeue(out next))
        {
            if (!next.IsSettled)
            {
                next.IsAsked = true;
                next.AskedAt = now;
                next.Attempts++;
                _unanswered++;
                _asked.Enqueue(next);
                return true;
            }
        }

        next = null;
        return false;
    }

    private void Settle(Candidate candidate)
    {
        _byName.Remove(candidate.Id.ToString());
        _unanswered -= candidate.IsAsked ? 1 : 0;
        candidate.IsAsked = false;
        candidate.IsSettled = true;
    }

    /// <summary>A reported name.</summary>
    internal sealed class Candidate(MemberId id, FactKey key, MemberAddress address)
    {
        public MemberId Id { get; } = id;

        public byte[] NameUtf8 { get; } = id.ToUtf8();

        public FactKey Key { get; set; } = key;

        public MemberAddress Address { get; set; } = address;

        public MeshInstant AskedAt { get; set; }

        public int Attempts { get; set; }

        /// <summary>The sequence number of the last ping to it.</summary>
        public uint Sequence { get; set; }

        /// <summary>Members that got an answer from it.</summary>
        public List<MemberId> ConfirmedBy { get; } = [];

        public bool IsAsked { get; set; }

        public bool IsSettled { get; set; }
    }
}
