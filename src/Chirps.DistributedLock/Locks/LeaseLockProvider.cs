using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Medallion.Threading;

namespace Chirps.DistributedLock.Locks;

/// <summary>Creates locks with any name. A lock is the lease of the same name, or of its hash if a lease cannot have that name.</summary>
internal sealed class LeaseLockProvider(ILeases leases) : IDistributedLockProvider
{
    /// <summary>Must not follow a later limit of leases: instances of different versions would take different leases for one lock.</summary>
    private const int NameLengthMax = 1000;

    private static readonly TimeSpan _foundingTimeout = TimeSpan.FromSeconds(10);

    private readonly Lazy<Task> _founded = new(() => ProbeAsync(leases));

    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        var isLeaseName = name.Length is > 0 and <= NameLengthMax && Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(name)) == name;
        return new LeaseLock(leases, _founded, isLeaseName ? name : $"lock-{Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(name.AsSpan())))}");
    }

    /// <summary>
    /// The first lease of a mesh founds the voters, which takes longer than a try waits. Without this, the first try of every instance would fail although the lock is free.
    /// </summary>
    private static Task<Lease?> ProbeAsync(ILeases leases)
    {
        var probing = leases.TryAcquireAsync($"lock-probe-{Guid.NewGuid():N}", _foundingTimeout);
        _ = ReleaseAsync();
        return probing;

        async Task ReleaseAsync()
        {
            await ((Task)probing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (probing is { IsCompletedSuccessfully: true, Result: { } probe })
            {
                await probe.DisposeAsync().ConfigureAwait(false);
            }
        }
    }
}
