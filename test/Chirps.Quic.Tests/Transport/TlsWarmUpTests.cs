using System.Security.Authentication;
using Chirps.Quic;
using Chirps.Quic.SystemQuic;
using Chirps.Quic.Tcp;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Transport;

public sealed class TlsWarmUpTests
{
    [Fact]
    public async Task A_node_runs_a_whole_TLS_handshake_without_a_network()
    {
        // Without the test's synchronization context, like the thread of the warm-up.
        Assert.True(await Task.Run(static () => TlsWarmUp.TryRun(SystemCredentials.OnFirstUse(TestPki.Server), SslProtocols.Tls13 | SslProtocols.Tls12)));
    }

    [Fact]
    public void A_key_that_only_QUIC_can_use_does_not_end_the_process()
        => Assert.False(TlsWarmUp.TryRun(new(() => throw new TlsMaterialException("The key cannot be used.")), SslProtocols.Tls13 | SslProtocols.Tls12));

    [Fact]
    public void A_failure_of_the_warm_up_is_not_kept_for_later_handshakes()
    {
        var credentials = SystemCredentials.OnFirstUse(TestPki.Server with { KeyPem = "" });

        var first = Assert.Throws<TlsMaterialException>(() => credentials.Value);

        Assert.NotSame(first, Assert.Throws<TlsMaterialException>(() => credentials.Value));
    }
}
