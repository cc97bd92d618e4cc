using System.Diagnostics;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Reports announced addresses that are misconfigured: this node's if a member cannot reach it, and one that two members share.</summary>
internal sealed partial class AddressDiagnostics(TimeProvider clock, ILogger logger)
{
    /// <summary>How long a report counts unless it is repeated.</summary>
    private static readonly TimeSpan _reportLifetime = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(10);

    private readonly SharedAddresses _shared = new();
    private long _checkedAt = Stopwatch.GetTimestamp();
    private volatile UnreachableReport? _report;

    /// <summary>Records that a member cannot reach this node. Only other members can tell, because connections that this node opens work. Any thread.</summary>
    public RefusalReason? ReceiveReport(InboundMessage message)
    {
        _report = new UnreachableReport(message.From, clock.GetTimestamp());
        message.Dispose();
        return null;
    }

    /// <summary>Returns a warning while this node is reported as unreachable; otherwise <see langword="null"/>. Any thread.</summary>
    /// <param name="address">The address that this node announces.</param>
    /// <param name="dialedAt">When a peer last connected to this node.</param>
    public HealthCheck? Health(MemberAddress address, long dialedAt)
        => _report is { } report && clock.GetElapsedTime(report.At) < _reportLifetime && report.At > dialedAt
            ? new("address", true, $"{report.From} cannot reach this node at {address}: check Chirps:Mesh:AdvertiseAddress, "
                + "and that firewalls allow UDP. Until this is fixed, only this node can open connections")
            : null;

    /// <summary>Warns of members that share an address. Called periodically, by one caller at a time.</summary>
    public void Tick(MembershipView view)
    {
        if (Stopwatch.GetElapsedTime(_checkedAt) <= _checkInterval)
        {
            return;
        }

        _checkedAt = Stopwatch.GetTimestamp();
        foreach (var (first, second) in _shared.FindNew(view.Members))
        {
            LogSharedAddress(first.Id.ToString(), second.Id.ToString(), first.Address.ToString());
        }
    }

    [LoggerMessage(2034, LogLevel.Warning, "{First} and {Second} both announce the address {Address}, so messages for one may reach the other. Give each its own Chirps:Mesh:AdvertiseAddress")]
    private partial void LogSharedAddress(string first, string second, string address);

    private sealed record UnreachableReport(MemberId From, long At);
}
