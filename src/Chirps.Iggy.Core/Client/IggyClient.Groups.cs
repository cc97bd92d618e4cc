using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

public sealed partial class IggyClient
{
    /// <summary>Creates a consumer group.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.GroupNameExists"/> if the name is taken.</exception>
    public ValueTask<GroupInfo> CreateGroupAsync(IggyIdentifier stream, IggyIdentifier topic, string name, CancellationToken cancellationToken = default)
        => CallAsync<CreateGroupRequest, GroupInfo>(IggyCommand.CreateGroup, new CreateGroupRequest(stream, topic, name), Answers.Group, cancellationToken);

    /// <summary>Returns a consumer group.</summary>
    /// <returns>The group and its members, or <see langword="null"/> if it does not exist.</returns>
    public ValueTask<GroupDetails?> GetGroupAsync(IggyIdentifier stream, IggyIdentifier topic, IggyIdentifier group, CancellationToken cancellationToken = default)
        => CallAsync<GroupTarget, GroupDetails?>(IggyCommand.GetGroup, new GroupTarget(stream, topic, group), Answers.GroupOrNone, cancellationToken);

    /// <summary>Lists the consumer groups of a topic.</summary>
    public ValueTask<IReadOnlyList<GroupInfo>> GetGroupsAsync(IggyIdentifier stream, IggyIdentifier topic, CancellationToken cancellationToken = default)
        => CallAsync<TopicTarget, IReadOnlyList<GroupInfo>>(IggyCommand.GetGroups, new TopicTarget(stream, topic), Answers.Groups, cancellationToken);

    /// <summary>Deletes a consumer group and its offsets.</summary>
    public async ValueTask DeleteGroupAsync(IggyIdentifier stream, IggyIdentifier topic, IggyIdentifier group, CancellationToken cancellationToken = default)
    {
        var target = new GroupTarget(stream, topic, group);
        await CallAsync(IggyCommand.DeleteGroup, target, cancellationToken).ConfigureAwait(false);
        Servers.Groups.Remove(target);
    }

    /// <summary>
    /// Joins a consumer group. The membership ends with the session, which ends with its connection except on Iggy 0.10. The client
    /// then rejoins the group and may get other partitions.
    /// </summary>
    public async ValueTask JoinGroupAsync(IggyIdentifier stream, IggyIdentifier topic, IggyIdentifier group, CancellationToken cancellationToken = default)
    {
        var target = new GroupTarget(stream, topic, group);
        var session = (await ConnectionAsync(cancellationToken).ConfigureAwait(false)).Session;
        await CallAsync(IggyCommand.JoinGroup, target, cancellationToken).ConfigureAwait(false);
        Servers.Groups.Add(target, session);

        // The client may have reconnected before it recorded the group.
        await EnsureMemberAsync(target, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Leaves a consumer group.</summary>
    public async ValueTask LeaveGroupAsync(IggyIdentifier stream, IggyIdentifier topic, IggyIdentifier group, CancellationToken cancellationToken = default)
    {
        var target = new GroupTarget(stream, topic, group);
        Servers.Groups.Remove(target);
        await CallAsync(IggyCommand.LeaveGroup, target, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Joins a group again if the session of the membership has ended. Joining twice has no effect.</summary>
    private async ValueTask EnsureMemberAsync(GroupTarget group, CancellationToken cancellationToken)
    {
        var session = (await ConnectionAsync(cancellationToken).ConfigureAwait(false)).Session;
        if (!Servers.Groups.IsMissing(group, session))
        {
            return;
        }

        try
        {
            await CallAsync(IggyCommand.JoinGroup, group, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException failure)
        {
            Servers.Groups.RemoveIfDeleted(group, failure.Status);
            throw;
        }

        Servers.Groups.Renew(group, session);
        _router.Forget(group);
    }
}
