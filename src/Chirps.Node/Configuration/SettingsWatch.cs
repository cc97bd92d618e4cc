using Chirps.Engine.State;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Reports the <see cref="SharedSettings"/> in which members differ from this node.</summary>
internal sealed partial class SettingsWatch(IMeshNode node, BackendOptions backends, ILogger logger)
{
    private volatile SettingDifference[] _differences = [];
    private MembershipView? _members;
    private IReadOnlyList<NodeStateView>? _states;

    /// <summary>The current differences. Any thread.</summary>
    public IReadOnlyList<SettingDifference> Differences => _differences;

    /// <summary>Compares again after a change, and logs each new difference. Called by the node's ticker.</summary>
    public void Tick()
    {
        if (ReferenceEquals(_members, node.Membership) && ReferenceEquals(_states, node.ClusterState))
        {
            return;
        }

        (_members, _states) = (node.Membership, node.ClusterState);
        var found = SharedSettings.Compare(node, backends);
        foreach (var difference in found.ExceptBy(_differences.Select(WithoutMembers), WithoutMembers))
        {
            LogSettingDiffers(difference.Name, difference.Own, difference.Other, difference.Members);
        }

        _differences = found;

        static SettingDifference WithoutMembers(SettingDifference difference) => difference with { Members = "" };
    }

    [LoggerMessage(2070, LogLevel.Warning, "Chirps:{Setting} is {Own} here, and {Other} on {Members}. Give all nodes the same value")]
    private partial void LogSettingDiffers(string setting, string own, string other, string members);
}
