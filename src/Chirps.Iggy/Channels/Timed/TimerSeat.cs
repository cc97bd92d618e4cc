using Chirps.Channels.Groups;
using Chirps.Channels.Reading;

namespace Chirps.Channels.Timed;

/// <summary>Lets one of the nodes that ask for it do some work. They form a group on a channel with one partition, so they need no voters.</summary>
/// <remarks>The work must be safe to repeat. A former owner can still be running, and then only causes repeats.</remarks>
internal static class TimerSeat
{
    /// <summary>Joins a group. Dispose the result to leave it.</summary>
    /// <param name="services">The services of the readers.</param>
    /// <param name="group">The name of the group.</param>
    /// <param name="work">Runs while this node has the seat, until its token is canceled.</param>
    public static GroupMember Join(ReadServices services, string group, Func<CancellationToken, Task> work)
    {
        var member = new GroupMember(services, TimedChannels.Owners, group, static _ => Task.FromResult(false), WorkAsync);
        member.Start();
        return member;

        async Task WorkAsync(PartitionClaim claim)
        {
            using var revoked = new CancellationTokenSource();
            var working = services.GuardAsync("Publishing timed messages", () => work(revoked.Token), revoked.Token);
            await claim.Revoked.ConfigureAwait(false);
            await revoked.CancelAsync().ConfigureAwait(false);
            await working.ConfigureAwait(false);
        }
    }
}
