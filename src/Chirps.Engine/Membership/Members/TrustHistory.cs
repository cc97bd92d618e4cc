using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>The evidence by which claims about a member, or in its name, are judged. Part of its <see cref="MemberRecord"/>.</summary>
internal struct TrustHistory
{
    /// <summary>The hash of the credential its process proved; zero before it did.</summary>
    public ulong CredentialHash { get; set; }

    /// <summary>When a conflict about its identity was last raised.</summary>
    public MeshInstant? LastConflict { get; set; }

    /// <summary>When it was last asked which of its processes is running.</summary>
    public MeshInstant? LastAsked { get; set; }

    /// <summary>The leave that other members reported, and when. It counts only once the member is silent.</summary>
    public (FactKey Key, MeshInstant At)? ReportedLeave { get; set; }

    /// <summary>How many accusations by any member it has refuted in close succession, and when the last one was.</summary>
    public (int Count, MeshInstant At) Cleared { get; set; }
}
