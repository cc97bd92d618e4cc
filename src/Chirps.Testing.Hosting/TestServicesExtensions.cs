using Chirps.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Testing;

/// <summary>Lets a test wait for the messages of its application.</summary>
public static class TestServicesExtensions
{
    /// <summary>Waits until the consumers of a host have handled everything that was published to their channels, including what the handlers publish.</summary>
    /// <remarks>It does not wait for open transactions, delayed messages, schedules, subscribers or streams.</remarks>
    /// <param name="services">The services of a started host, such as <c>factory.Services</c>.</param>
    /// <param name="timeout">How long to wait; 30 seconds by default.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="InvalidOperationException">One of those channels has a dead letter that was neither resent nor discarded. The message has its error.</exception>
    /// <exception cref="TimeoutException">The time is over. The message names what still waits.</exception>
    public static Task WaitUntilIdleAsync(this IServiceProvider services, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        var node = services.GetService<Mesh>() ?? throw new InvalidOperationException("These services have no mesh node. Pass those of a host with AddChirps.");
        return IdleWait.RunAsync(() => [node], timeout, cancellationToken);
    }
}
