using Chirps.Consensus;
using Chirps.DistributedLock.Locks;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.DistributedLock;

/// <summary>Provides the locks of DistributedLock with the leases of the mesh.</summary>
public static class ChirpsDistributedLockExtensions
{
    /// <summary>Much longer than that of other leases: these locks have no fence, so a holder that is paused for this long becomes a second holder.</summary>
    private static readonly TimeSpan _defaultLeaseTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _leaseTimeMax = TimeSpan.FromMinutes(10);

    /// <summary>Registers <see cref="IDistributedLockProvider"/>, and calls <c>AddChirpsConsensus</c>. Call it and <c>AddChirps</c> on every instance.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="leaseTime">
    /// How long a holder keeps its locks while it is paused or cut off, and how long others wait after its crash; <see langword="null"/> for 30 seconds.
    /// At most 10 minutes. If <c>Consensus:LeaseTime</c> is longer, that applies.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">The lease time is negative or too long.</exception>
    public static IServiceCollection AddChirpsDistributedLocks(this IServiceCollection services, TimeSpan? leaseTime = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        var time = leaseTime ?? _defaultLeaseTime;
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero, nameof(leaseTime));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(time, _leaseTimeMax, nameof(leaseTime));
        return services.AddChirpsConsensus()
            .AddSingleton<IDistributedLockProvider>(provider => new LeaseLockProvider(provider.GetRequiredService<ILeases>().WithLeaseTime(time)));
    }
}
