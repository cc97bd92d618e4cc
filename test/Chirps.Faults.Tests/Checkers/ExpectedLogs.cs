using System.Globalization;
using System.Text.RegularExpressions;
using Chirps.Faults.Histories;
using Chirps.Tests;

namespace Chirps.Faults.Checkers;

/// <summary>The warnings and errors that each kind of fault explains. <c>docs/appendix/logs.md</c> has their texts.</summary>
internal static partial class ExpectedLogs
{
    private const string HostCategory = "Microsoft.Extensions.Hosting.Internal.Host";

    /// <summary>Whether the event describes the machine rather than Chirps.</summary>
    public static bool IsAboutMachine(Logged entry) => entry.Category == "Orleans.Runtime.MembershipService.LocalSiloHealthMonitor" || entry.EventId
        is 2704 // a request waited for a thread, while several processes started
        or 101215 // a grain's turn took long, for the same reason
        or 100405 // Orleans advises the garbage collector for servers
        or 100150; // Orleans' watchdog, whose first check counts from the boot of the machine

    /// <summary>A planned operation explains only the listed events. A failure explains every warning, and the listed errors.</summary>
    public static bool Explains(Fault fault, Logged entry)
    {
        if (entry.Category == HostCategory)
        {
            // SIGTERM while a host starts.
            return fault.Kind == FaultKind.Stop && entry.Text.Contains("canceled", StringComparison.Ordinal);
        }

        if (entry.EventId == 102203 && entry.Text.Contains("were changed elsewhere", StringComparison.Ordinal))
        {
            // Orleans' directory can activate a grain twice after a silo has ended. The store refuses the stale write, as it must; Orleans logs that under the store's name, and retries.
            return fault.Kind is FaultKind.Stop or FaultKind.Kill;
        }

        if (!entry.Category.StartsWith("Chirps", StringComparison.Ordinal))
        {
            // Orleans reports each message that a stopping or lost silo did not answer.
            return entry.Category.Split('.')[0] is "Orleans" or "Polly" && !(fault.IsGraceful && entry.Text.Contains("Etag mismatch", StringComparison.OrdinalIgnoreCase));
        }

        if (entry.EventId is LogEvent.StoreLostAtStop or LogEvent.OutboxLostAtStop or LogEvent.StoreMoveFailed)
        {
            // Only when all nodes stop is there no member to take the messages of a temporary disk.
            return fault is { Kind: FaultKind.Stop, Node: null };
        }

        return (!fault.IsGraceful && !entry.IsError) || Listed(fault.Kind).Contains(entry.EventId);
    }

    /// <summary>Whether the event follows from a careless worker: its start has failed, or its open response has kept its services running after its node or the other voters had left.</summary>
    public static bool FollowsFromHabit(History history, Logged entry)
    {
        var late = history.Of<Logged>().Where(static one => one.EventId == LogEvent.StopOverdue);
        var hasFailedToStart = history.Processes.Exists(process => process.Name == entry.Process && process.Ending == Ending.FailedToStart);
        return entry switch
        {
            { Category: HostCategory } => hasFailedToStart,

            // Such a host does not stop its workloads, so they can change the cache after the end of the node.
            { Category: "ZiggyCreatures.Caching.Fusion.FusionCache" } => hasFailedToStart && entry.Text.Contains("Rejected (Stopping)", StringComparison.Ordinal),
            { EventId: LogEvent.VoterKeepsSeat or LogEvent.LeaseLost or LogEvent.SiloStatusNotStored }
                => history.FaultsDuring(entry.At, entry.At).Any(fault => fault is { Kind: FaultKind.Stop, Node: null } && late.Any(stop => stop.At > fault.From && stop.At < fault.Until)),
            _ => false,
        };
    }

    /// <summary>Returns when the warning occurred. A node logs repetitions later, as one line with their number.</summary>
    public static double FirstOccurrence(Logged entry)
        => Repetitions().Match(entry.Text) is { Success: true } summary ? entry.At - int.Parse(summary.Groups[1].Value, CultureInfo.InvariantCulture) : entry.At;

    [GeneratedRegex(@"more times? in (\d+) s\)")]
    private static partial Regex Repetitions();

    private static int[] Listed(FaultKind kind) => kind switch
    {
        FaultKind.Join => [LogEvent.RevocationApplied, LogEvent.IdleConsumers], // a new node learns of the revocation, and a fifth consumer gets none of four partitions
        FaultKind.Stop => // the host of the embedded server is away, and the only lasting node says what pauses with it
            [LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.NoDurableServer, LogEvent.OutboxLeftAtStop, LogEvent.HostAbandonsStore, LogEvent.OnlyVoterStops],
        FaultKind.Revocation => [LogEvent.PeerRefused, LogEvent.RevocationApplied, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer],
        FaultKind.LeaseRevoked => [LogEvent.LeaseLost],
        FaultKind.DiskFull =>
        [
            LogEvent.DiskFull, LogEvent.StoreDiskFull, LogEvent.StoreRequestFailed, LogEvent.HostingFailed, LogEvent.OutboxWriteFailed,
            LogEvent.VoterWorkFailed, LogEvent.ReplicaFailed, LogEvent.VoterDiskFull,
        ],
        FaultKind.DiskFailed => [.. Listed(FaultKind.DiskFull), LogEvent.StoreWriteFailed, LogEvent.StoreNotWritten], // the kernel reports a full pool as a full disk, or as an I/O error
        FaultKind.DiskLost => [LogEvent.StoreReplaced], // the host returns with an empty store
        FaultKind.DiskDamaged => [LogEvent.VoterDamaged],
        FaultKind.Clone => [LogEvent.TwoProcessesClaimName, LogEvent.RejectedByMembers],
        _ => [],
    };
}
