using System.Text;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <summary>Makes all members forget a deleted channel. It can be created again with another number of partitions, and the server would accept sends that use the old one.</summary>
internal sealed class DeletedChannels(INodeContext node, StoreLink link) : IDisposable
{
    /// <summary>A member that is not reached in this time forgets the channel after <see cref="StoreLink.CacheTime"/>.</summary>
    private static readonly SendSettings _settings = new(TimeSpan.FromSeconds(2));

    private readonly IDisposable _notices = node.Receive(Topics.ChannelDeleted, message =>
    {
        link.Forget(Encoding.UTF8.GetString(message.Payload.Span));
        message.Dispose();
        return null;
    });

    /// <summary>Completes when the members have forgotten the channel.</summary>
    public Task AnnounceAsync(string channel)
    {
        link.Forget(channel);

        // Nodes before 0.5 lack this key. They would pass the notice to the application.
        var members = MeshHosting.StatesOf(node).Where(state => state.Owner != node.Self && state.Find(SharedSettings.Durable) is not null);
        return Task.WhenAll(members.Select(member => node.SendAsync(member.Owner, Encoding.UTF8.GetBytes(channel), Profile.Control, Topics.ChannelDeleted, _settings).AsTask()));
    }

    public void Dispose() => _notices.Dispose();
}
