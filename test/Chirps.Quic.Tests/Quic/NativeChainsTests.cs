using System.Security.Cryptography.X509Certificates;
using Chirps.Quic;

namespace Chirps.Tests.Quic;

[NeedsQuic]
public sealed class NativeChainsTests
{
    public NativeChainsTests() => Assert.Null(QuicTransport.WhyProviderUnsupported(TransportProvider.Ngtcp2)); // loads the library

    [Fact]
    public void A_valid_chain_is_confirmed_without_the_authorities_of_the_system() => Assert.True(Confirms(TestPki.Server));

    [Theory]
    [InlineData(-12)]
    [InlineData(12)]
    public void A_chain_that_is_valid_now_is_not_confirmed_for_a_time_outside_its_validity(int hours) => Assert.False(Confirms(TestPki.Server, hours));

    [Fact]
    public void An_invalid_chain_is_not_confirmed()
    {
        Assert.False(Confirms(TestPki.Foreign("node") with { AuthorityPem = TestPki.Server.AuthorityPem }));
        Assert.False(Confirms(TestPki.Server with { AuthorityPem = "" }));
        Assert.False(Confirms(TestPki.Expired("node")));
        Assert.False(Confirms(TestPki.Custom(TestPki.ClientAuthentication, "chirps://test/node")));
    }

    private static bool Confirms(TlsMaterial material, int hours = 0)
    {
        var (presented, authorities) = (new X509Certificate2Collection(), new X509Certificate2Collection());
        presented.ImportFromPem(material.CertificatePem);
        authorities.ImportFromPem(material.AuthorityPem);
        return NativeChains.Confirms(presented, authorities, DateTimeOffset.UtcNow.AddHours(hours));
    }
}
