using System.Net;
using System.Net.Sockets;
using Chirps.Clustering;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Orleans.Runtime.Messaging;

namespace Chirps.Tests.Consensus;

public sealed class NamedGatewaysTests
{
    private readonly Dictionary<string, Task<IPAddress[]>> _dns = new() { ["a"] = Address("127.0.0.1"), ["b"] = Address("127.0.0.2") };
    private readonly FakeTimeProvider _clock = new();
    private readonly RecordingLogger _log = new();
    private readonly NamedGateways _gateways;

    public NamedGatewaysTests() => _gateways = new NamedGateways(NamedGateways.Parse(["a:30000", "b:30000"]), (host, _) => _dns[host], _clock, _log);

    [Fact]
    public async Task An_unknown_name_is_skipped_with_one_warning_until_it_resolves_again()
    {
        await HostsAsync();
        _dns["b"] = Failure(SocketError.HostNotFound);
        Assert.Equal(["127.0.0.1"], await HostsAsync());
        Assert.Equal(["127.0.0.1"], await HostsAsync());

        _dns["b"] = Address("127.0.0.3");

        Assert.Equal(["127.0.0.1", "127.0.0.3"], await HostsAsync());
        Assert.StartsWith("Gateway name b does not resolve", Assert.Single(_log.At(LogLevel.Warning)), StringComparison.Ordinal);
        Assert.Equal(["Gateway name b resolves again"], _log.At(LogLevel.Information));
    }

    [Fact]
    public async Task Gateways_stay_listed_while_the_name_server_fails_or_hangs()
    {
        await HostsAsync();
        _dns["a"] = Failure(SocketError.TryAgain);
        _dns["b"] = new TaskCompletionSource<IPAddress[]>().Task;

        var refresh = HostsAsync();
        _clock.Advance(NamedGateways.ResolveTimeout);

        Assert.Equal(["127.0.0.1", "127.0.0.2"], await refresh);
    }

    [Fact]
    public async Task Two_names_of_one_address_are_one_gateway()
    {
        _dns["b"] = _dns["a"];

        Assert.Equal(["127.0.0.1"], await HostsAsync());
    }

    /// <summary>Orleans repeats a client's start after this exception, but not after an empty list.</summary>
    [Fact]
    public async Task Without_any_address_the_connection_fails_and_names_the_hosts()
    {
        _dns["a"] = _dns["b"] = Failure(SocketError.HostNotFound);

        var failure = await Assert.ThrowsAsync<ConnectionFailedException>(_gateways.GetGateways);

        Assert.Matches("a: .+; b: .+", failure.Message);
    }

    private static Task<IPAddress[]> Address(string address) => Task.FromResult<IPAddress[]>([IPAddress.Parse(address)]);

    private static Task<IPAddress[]> Failure(SocketError error) => Task.FromException<IPAddress[]>(new SocketException((int)error));

    private async Task<string[]> HostsAsync() => [.. (await _gateways.GetGateways()).Select(static gateway => gateway.Host)];
}
