using Chirps.Hosting;

namespace Chirps.Testing;

/// <summary>Lets a test skip the wait for delayed messages.</summary>
public static class DelayedMessageExtensions
{
    /// <summary>Publishes the delayed messages that wait in the store now, in the order of their times. Canceled ones stay canceled. No clock changes.</summary>
    /// <param name="mesh">Any node of the test.</param>
    /// <param name="within">Only the messages that would be due within this time; <see langword="null"/> for all.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Their number, when they are in their channels. Their handlers may not have run yet.</returns>
    public static Task<int> MakeDelayedDueAsync(this IMesh mesh, TimeSpan? within = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(mesh);
        ArgumentOutOfRangeException.ThrowIfLessThan(within ?? TimeSpan.Zero, TimeSpan.Zero, nameof(within));
        var own = mesh as Mesh ?? throw new ArgumentException("It must be the IMesh of a host with AddChirps.", nameof(mesh));
        return own.ForwardDelayedAsync(within, cancellationToken);
    }
}
