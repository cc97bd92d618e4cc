using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Messaging;
using Orleans.Runtime.Messaging;

namespace Chirps.Clustering;

/// <summary>Resolves host names to gateways, for example the name of a headless Kubernetes service. A name that does not resolve does not affect the others. Any thread.</summary>
internal sealed partial class NamedGateways(IReadOnlyList<DnsEndPoint> names, Func<string, CancellationToken, Task<IPAddress[]>> resolve, TimeProvider clock, ILogger log) : IGatewayListProvider
{
    /// <summary>How long one name may take. The system's resolver may wait much longer for a name server that is down.</summary>
    public static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(5);

    private readonly Resolution[] _last = [.. names.Select(static _ => new Resolution([], Failure: null))];

    public TimeSpan MaxStaleness => TimeSpan.FromMinutes(1);

    public bool IsUpdatable => true;

    /// <exception cref="ArgumentException">There is no name, or a name is not <c>host:port</c>.</exception>
    public static DnsEndPoint[] Parse(IReadOnlyList<string> names)
        => names.Count > 0 ? [.. names.Select(Parse)] : throw new ArgumentException("At least one gateway is required, as host:port.", nameof(names));

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <exception cref="ConnectionFailedException">No name has an address. A starting client then retries, as it does when gateways refuse it. A running one keeps its gateways.</exception>
    public async Task<IList<Uri>> GetGateways()
    {
        var resolutions = await Task.WhenAll(names.Select((_, index) => RefreshAsync(index))).ConfigureAwait(false);
        Uri[] gateways = [.. resolutions.SelectMany(static resolution => resolution.Gateways).Distinct()];
        if (gateways.Length == 0)
        {
            var failures = names.Zip(resolutions, static (name, resolution) => $"{name.Host}: {resolution.Failure}");
            throw new ConnectionFailedException($"No gateway name resolves. {string.Join("; ", failures)}");
        }

        return gateways;
    }

    private async Task<Resolution> RefreshAsync(int index)
    {
        var (name, last) = (names[index], _last[index]);
        var current = await ResolveAsync(name, last).ConfigureAwait(false);
        _last[index] = current;
        if (current.Failure is not null && last.Failure is null)
        {
            LogNotResolved(log, name.Host, current.Failure);
        }
        else if (current.Failure is null && last.Failure is not null)
        {
            LogResolved(log, name.Host);
        }

        return current;
    }

    private async Task<Resolution> ResolveAsync(DnsEndPoint name, Resolution last)
    {
        using var timeout = new CancellationTokenSource(ResolveTimeout, clock);
        try
        {
            // WaitAsync, because not every system can cancel a lookup.
            var addresses = await resolve(name.Host, timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
            return new Resolution([.. addresses.Select(address => SiloAddress.New(address, name.Port, 0).ToGatewayUri())], addresses.Length == 0 ? "no address" : null);
        }
        catch (SocketException exception) when (exception.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            return new Resolution([], exception.Message);
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
            // Only the name server has failed. Orleans would close the connections to gateways that are no longer listed.
            return last with { Failure = timeout.IsCancellationRequested ? "timeout" : exception.Message };
        }
    }

    private static DnsEndPoint Parse(string name)
    {
        var colon = name.LastIndexOf(':');
        return colon > 0 && int.TryParse(name.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port is > 0 and <= IPEndPoint.MaxPort
            ? new DnsEndPoint(name[..colon].Trim('[', ']'), port)
            : throw new ArgumentException($"'{name}' is not host:port.", nameof(name));
    }

    [LoggerMessage(4150, LogLevel.Warning, "Gateway name {Host} does not resolve: {Why}")]
    private static partial void LogNotResolved(ILogger logger, string host, string why);

    [LoggerMessage(4151, LogLevel.Information, "Gateway name {Host} resolves again")]
    private static partial void LogResolved(ILogger logger, string host);

    private sealed record Resolution(Uri[] Gateways, string? Failure);
}
