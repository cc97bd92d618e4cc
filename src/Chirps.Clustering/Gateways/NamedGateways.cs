using System.Globalization;
using System.Net;
using Orleans.Messaging;

namespace Chirps.Clustering;

/// <summary>Resolves host names to gateways, for example the name of a headless Kubernetes service.</summary>
internal sealed class NamedGateways : IGatewayListProvider
{
    private readonly (string Host, int Port)[] _names;

    /// <exception cref="ArgumentException">A name is not <c>host:port</c>.</exception>
    public NamedGateways(IReadOnlyList<string> names)
        => _names = names.Count > 0 ? [.. names.Select(Parse)] : throw new ArgumentException("At least one gateway is required, as host:port.", nameof(names));

    public TimeSpan MaxStaleness => TimeSpan.FromMinutes(1);

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public async Task<IList<Uri>> GetGateways()
    {
        var found = await Task.WhenAll(_names.Select(static async name => (name.Port, Addresses: await Dns.GetHostAddressesAsync(name.Host).ConfigureAwait(false)))).ConfigureAwait(false);
        return [.. found.SelectMany(static one => one.Addresses, static (one, address) => SiloAddress.New(address, one.Port, 0).ToGatewayUri())];
    }

    private static (string Host, int Port) Parse(string name)
    {
        var colon = name.LastIndexOf(':');
        return colon > 0 && int.TryParse(name.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port is > 0 and <= IPEndPoint.MaxPort
            ? (name[..colon].Trim('[', ']'), port)
            : throw new ArgumentException($"'{name}' is not host:port.", nameof(name));
    }
}
