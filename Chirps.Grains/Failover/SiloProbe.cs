using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Chirps.Grains.Cluster;
using Chirps.Grains.Networking;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.Failover;

/// <summary>Checks whether a silo is alive: with a call over Orleans' own connection, and at its port. Any thread.</summary>
/// <param name="grains">Calls the silo.</param>
/// <param name="services">The services of the silo.</param>
/// <param name="self">This silo.</param>
/// <param name="addresses">The addresses that are served over the mesh; <see langword="null"/> when Orleans does not use it.</param>
internal sealed class SiloProbe(IGrainFactory grains, IServiceProvider services, ILocalSiloDetails self, SiloAddresses? addresses = null)
{
    /// <summary>Returns at the first certain result, or when the time is over.</summary>
    public async Task<SiloProbeResult> ProbeAsync(SiloAddress silo, TimeSpan time, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(time);

        // A call filter may refuse the first call, and an older silo lacks the second. The management grain is a stateless worker, so it runs on this silo.
        var answer = Task.WhenAny(
            AnswersAsync(() => grains.GetGrain<IManagementGrain>(0).GetRuntimeStatistics([silo]), limit.Token),
            AnswersAsync(() => services.GetRequiredService<ClusterServiceClient>().At(silo).Published([]), limit.Token)).Unwrap();
        var refusal = RefusesAsync(silo.Endpoint, limit.Token);
        // Each returns true once it is certain, and false only when the time is over.
        var isFirst = await await Task.WhenAny(answer, refusal);
        if (!isFirst)
        {
            return SiloProbeResult.Silence;
        }

        return answer.IsCompleted && await answer ? SiloProbeResult.Answer : SiloProbeResult.Refusal;
    }

    /// <summary>Whether a machine refuses connections to an address, because nothing listens there. Any other result proves nothing, and takes the whole time.</summary>
    public static async Task<bool> IsRefusedAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(address, cancellationToken);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return true;
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
        }

        await WaitForTimeoutAsync(cancellationToken);
        return false;
    }

    private static async Task<bool> AnswersAsync(Func<Task> call, CancellationToken cancellationToken)
    {
        try
        {
            await call().WaitAsync(cancellationToken);
            return true;
        }
        catch (Exception)
        {
            // Orleans reports an unreachable silo with many types of exceptions.
            await WaitForTimeoutAsync(cancellationToken);
            return false;
        }
    }

    private async Task<bool> RefusesAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        if (IsListening(self.SiloAddress.Endpoint.Port) && addresses?.IsWithoutPort(address) != true)
        {
            return await IsRefusedAsync(address, cancellationToken);
        }

        // Silos here do not listen over TCP at their address, so live ones would refuse as well.
        await WaitForTimeoutAsync(cancellationToken);
        return false;
    }

    private static bool IsListening(int port)
    {
        try
        {
            return Array.Exists(IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners(), one => one.Port == port);
        }
        catch (Exception exception) when (exception is NetworkInformationException or PlatformNotSupportedException or IOException or UnauthorizedAccessException)
        {
            // Not every system provides this.
            return false;
        }
    }

    private static async Task WaitForTimeoutAsync(CancellationToken cancellationToken)
        => await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
