using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node.Udp;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Node;

/// <summary>Which peers receive membership messages over both carriers, in virtual time.</summary>
public sealed class FallbackPeersTests
{
    private static readonly MemberId _member = MemberId.Parse("a");

    private readonly MeshInstant _now = new(1_000_000_000);
    private readonly FallbackPeers _fallbackPeers = new();

    [Fact]
    public void The_fallback_is_open_for_a_while_and_for_one_member_only()
    {
        _fallbackPeers.Open(_now, _member);

        Assert.True(_fallbackPeers.IsOpen(_now + (FallbackPeers.Lifetime / 2), _member));
        Assert.False(_fallbackPeers.IsOpen(_now, MemberId.Parse("b")));
        Assert.False(_fallbackPeers.IsOpen(_now + FallbackPeers.Lifetime, _member));
    }

    [Fact]
    public void A_member_that_is_never_looked_up_again_is_forgotten()
    {
        _fallbackPeers.Open(_now, _member);

        _fallbackPeers.Open(_now + FallbackPeers.Lifetime, MemberId.Parse("b"));

        Assert.Equal(1, PrivateField.CountOf(_fallbackPeers, "_until"));
    }

    [Fact]
    public void Each_suspicion_extends_the_fallback()
    {
        _fallbackPeers.Open(_now, _member);
        _fallbackPeers.Open(_now + (FallbackPeers.Lifetime / 2), _member);

        Assert.True(_fallbackPeers.IsOpen(_now + FallbackPeers.Lifetime, _member));
    }
}
