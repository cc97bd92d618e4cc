using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Reports seeds and members that this node cannot reach, because one side has IPv4 and the other IPv6.</summary>
internal sealed partial class AddressFamilies(IPAddress listening, ILogger logger)
{
    private volatile string? _seedProblem;
    private MembershipView? _checked;
    private bool _hasWarnedOfMember;

    /// <summary>Why no seed can be reached; <see langword="null"/> if one has a usable address.</summary>
    public string? SeedProblem => _seedProblem;

    private bool IsIPv4 => listening.AddressFamily == AddressFamily.InterNetwork;

    private string Family => IsIPv4 ? "IPv4" : "IPv6";

    /// <summary>Checks the addresses of the seeds. One usable address is enough, because a name often has both kinds.</summary>
    public void CheckSeeds(IReadOnlyList<MemberAddress> seeds)
    {
        if (seeds.Count == 0 || seeds.Any(CanReach))
        {
            _seedProblem = null;
            return;
        }

        _seedProblem = $"this node listens only on {Family}, so it cannot reach {seeds[0]}";
        LogOtherFamily(Family, $"the seed {seeds[0]}");
    }

    /// <summary>Checks the addresses of the members, which this node can learn from one that has both families. Called by the node's ticker.</summary>
    public void Tick(MembershipView view)
    {
        if (_hasWarnedOfMember || ReferenceEquals(view, _checked))
        {
            return;
        }

        _checked = view;
        foreach (var member in view.Members.Where(member => member.IsPresent && member.Id != _checked.Self.Id && !CanReach(member.Address)).Take(1))
        {
            _hasWarnedOfMember = true;
            LogOtherFamily(Family, $"{member.Id} at {member.Address}");
        }
    }

    private bool CanReach(MemberAddress address) => address.IsDefault || listening.Equals(IPAddress.IPv6Any) || address.IsIPv4 == IsIPv4;

    [LoggerMessage(2071, LogLevel.Warning, "This node listens only on {Family}, so it cannot reach {Peer}. Use one address family on all nodes, or [::] in Chirps:Mesh:ListenAddress for both")]
    private partial void LogOtherFamily(string family, string peer);
}
