using System.Net;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Quic;

namespace Chirps.Tests.Node;

/// <summary>The health of a node that cannot reach any other member.</summary>
public sealed class IsolationTests
{
    private static readonly DateTimeOffset _now = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void A_node_that_reaches_a_member_reports_no_isolation()
    {
        Assert.Null(Explain(MemberStatus.Dead, MemberStatus.Suspect));
        Assert.Null(Explain(MemberStatus.Left));
        Assert.Null(Explain());
    }

    [Fact]
    public void The_last_node_of_a_mesh_stays_ready_and_reports_a_possible_network_fault()
    {
        var check = Explain(MemberStatus.Dead, MemberStatus.Left, MemberStatus.Dead);

        Assert.True(check!.IsGood);
        Assert.Contains("the network path from here has, for example to n1 at 10.0.0.1:42000", check.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_whose_own_certificate_has_expired_is_not_ready()
    {
        var check = Explain(until: _now, refusal: null, MemberStatus.Dead);

        Assert.False(check!.IsGood);
        Assert.Contains("expired on 2026-01-31 12:00 UTC", check.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(CloseKind.PeerRefusedUs, "n1 refuses this node's certificate (untrusted_authority)")]
    [InlineData(CloseKind.PeerRefused, "this node refuses the certificate of n1 (untrusted_authority). Check the clock")]
    public void A_refused_certificate_is_reported(CloseKind kind, string expected)
    {
        var check = Explain(_now.AddDays(1), (kind, PeerRefusal.UntrustedAuthority), MemberStatus.Dead);

        Assert.False(check!.IsGood);
        Assert.Contains(expected, check.Text, StringComparison.Ordinal);
    }

    private static HealthCheck? Explain(params MemberStatus[] others) => Explain(_now.AddDays(1), refusal: null, others);

    private static HealthCheck? Explain(DateTimeOffset until, (CloseKind, PeerRefusal)? refusal, params MemberStatus[] others)
    {
        var self = Member(0, MemberStatus.Alive);
        var view = new MembershipView(self, [self, .. others.Select((status, index) => Member(index + 1, status))], 1, _now);
        return IsolationDiagnosis.Explain(view, () => until, _now, _ => refusal);
    }

    private static Member Member(int number, MemberStatus status)
        => new(MemberId.Parse($"n{number}"), default, default, status, MemberAddress.FromIPEndPoint(IPEndPoint.Parse($"10.0.0.{number}:42000")), default);
}
