using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Requests;

namespace Chirps.Channels.Groups;

/// <summary>
/// Keeps a consumer apart from the members of version 0.3 in its group. Those announce a topic in the mesh, divide the partitions among the nodes that announce it, and ask all nodes on it which
/// partitions they have. This node answers but does not announce, and takes no partition while another node does.
/// </summary>
internal sealed class OlderConsumers : IAsyncDisposable
{
    private const string TopicPrefix = "chirps.consumers/";

    private static readonly TimeSpan _askTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait until the node has joined the mesh. Before that, it does not know the other members.</summary>
    private static readonly TimeSpan _joinTimeout = TimeSpan.FromSeconds(10);

    private readonly INodeContext _node;
    private readonly string _topic;
    private readonly Task _joined;
    private readonly Task _responding;
    private volatile bool _areAbsent;
    private volatile bool _isAsking;

    /// <summary>Begins to answer when the former members on this node have left, because a topic has one responder.</summary>
    public OlderConsumers(INodeContext node, string channel, string group, Task formerLeft)
    {
        _node = node;
        _topic = TopicPrefix + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{channel}\0{group}")).AsSpan(0, 16));
        _responding = RespondAsync(formerLeft);
        _joined = Waits.ForAnyAsync([node.Joined], _joinTimeout);
    }

    /// <summary>The member on this node.</summary>
    public GroupMember? Member { get; set; }

    /// <summary>Returns whether the group has members of version 0.3.</summary>
    public async Task<bool> ExistAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(_joined, _responding).WaitAsync(cancellationToken).ConfigureAwait(false);
        var others = _node.Membership.Members.Where(member => member.IsPresent && member.Id != _node.Self).Select(static member => member.Id).ToArray();
        if (Array.Exists(others, member => _node.Requests.Announces(member, _topic)))
        {
            _areAbsent = false;
        }
        else if (!_areAbsent)
        {
            // An announcement may still be on its way. An older member that asks in the meantime gets no partition either.
            _isAsking = true;
            _areAbsent = !(await Task.WhenAll(others.Select(member => IsOlderAsync(member, cancellationToken))).ConfigureAwait(false)).Contains(true);
            _isAsking = false;
        }

        return !_areAbsent;
    }

    public async ValueTask DisposeAsync()
    {
        await _responding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _node.Requests.Unrespond(_topic);
    }

    private async Task RespondAsync(Task formerLeft)
    {
        await formerLeft.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _node.Requests.Respond(_topic, Answer, isAnnounced: false);
    }

    private async Task<bool> IsOlderAsync(MemberId member, CancellationToken cancellationToken)
    {
        using var answer = await _node.Requests.AskAsync(member, _topic, default, _askTimeout, cancellationToken).ConfigureAwait(false);
        return answer.Outcome == RequestOutcome.Answered && answer.Body.Length % sizeof(int) == 0;
    }

    /// <summary>Answers with all partitions or none, as 32-bit numbers. Version 0.3 ignores the additional byte, which marks the answer of a later version.</summary>
    private bool Answer(InboundRequest request)
    {
        var partitions = Member is { } member && (_isAsking || _areAbsent || member.HasClaims) ? member.Partitions : 0;
        var body = new byte[(partitions * sizeof(int)) + 1];
        for (var partition = 0; partition < partitions; partition++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(body.AsSpan(partition * sizeof(int)), partition);
        }

        // This runs on a transport thread, so answer on another one.
        _ = Task.Run(() => request.Answer(RequestKind.Answer, body));
        return true;
    }
}
