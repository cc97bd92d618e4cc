using Chirps.Engine.Membership;
using Chirps.Node.Metrics;
using Chirps.Quic;

namespace Chirps.Node;

/// <summary>Explains why a node reaches no other member.</summary>
internal static class IsolationDiagnosis
{
    private const string Name = "peers";

    /// <summary>Looks for a reason if no other member is alive, although some were.</summary>
    /// <remarks>The check fails only if the cause is certainly on this node: the last node of a mesh must keep serving when all others have died.</remarks>
    /// <param name="view">The members.</param>
    /// <param name="certificateUntil">When this node's certificate expires.</param>
    /// <param name="now">The current time.</param>
    /// <param name="refusalOf">Which side refused the other when a member was last dialed, if a certificate was the reason.</param>
    /// <returns><see langword="null"/> while other members are reachable, or if there are none.</returns>
    public static HealthCheck? Explain(MembershipView view, Func<DateTimeOffset> certificateUntil, DateTimeOffset now, Func<MemberId, (CloseKind Kind, PeerRefusal Refusal)?> refusalOf)
    {
        var others = view.Members.Where(member => member.Id != view.Self.Id && member.Status != MemberStatus.Left).ToArray();
        if (others.Length == 0 || Array.Exists(others, static member => member.Status != MemberStatus.Dead))
        {
            return null;
        }

        var until = certificateUntil();
        if (until <= now)
        {
            return new(Name, false, $"no other member accepts this node's certificate, which expired on {until.UtcDateTime:yyyy-MM-dd HH:mm} UTC");
        }

        foreach (var member in others)
        {
            if (refusalOf(member.Id) is var (kind, refusal))
            {
                var reason = MetricTable.Label(refusal.ToString());
                return new(Name, false, kind == CloseKind.PeerRefusedUs
                    ? $"no other member is reached: {member.Id} refuses this node's certificate ({reason})"
                    : $"no other member is reached: this node refuses the certificate of {member.Id} ({reason}). Check the clock and the trusted authorities of this machine. "
                        + "If the authority was replaced, this node needs a new invitation or new files");
            }
        }

        var subject = others.Length == 1 ? "it has" : $"all {others.Length} have";
        return new(Name, true, $"no other member is reached. Either {subject} failed, or the network path from here has, for example to {others[0].Id} at {others[0].Address}");
    }
}
