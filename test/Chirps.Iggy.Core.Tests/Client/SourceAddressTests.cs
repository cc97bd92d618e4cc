using System.Net;
using System.Net.Sockets;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Client;

public sealed class SourceAddressTests
{
    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("203.0.113.77", false)] // reserved for documentation
    public async Task A_silent_connection_ends_long_before_its_timeout_only_if_the_machine_has_lost_its_address(string source, bool staysOpen)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var clock = new FakeTimeProvider();
        var options = new IggyClientOptions { Host = "127.0.0.1", Port = ((IPEndPoint)silent.LocalEndpoint).Port, Time = clock };
        var stream = await ConnectionOpener.OpenAsync(options, CancellationToken.None);
        await using var connection = new IggyConnection(stream, VsrDialect.Instance, new WireSession(1), options, new PendingPool(1)) { Source = new SourceAddress(IPAddress.Parse(source)) };
        var ping = connection.RequestAsync(IggyCommand.Ping, default(RawBody), clock.DeadlineIn(options.RequestTimeout), CancellationToken.None);

        clock.Advance(SourceAddress.CheckInterval);

        Assert.Equal(staysOpen, connection.IsOpen);
        connection.Fail(new IOException());
        await Assert.ThrowsAsync<IggyException>(() => ping);
    }
}
