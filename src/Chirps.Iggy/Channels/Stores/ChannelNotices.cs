using System.Text;
using Chirps.Channels.Reading;
using Chirps.Channels.Timed;
using Chirps.Node;

namespace Chirps.Channels.Stores;

/// <summary>Tells all members that a channel was deleted, has more partitions, or has a paused or resumed group. The server would accept sends that use the old number of partitions.</summary>
/// <remarks>A notice about <see cref="TimedChannels.Owners"/> says that the mesh has delayed messages.</remarks>
internal sealed class ChannelNotices(INodeContext node, StoreLink link, ReadServices reading) : IDisposable
{
    /// <summary>A member that is not reached in this time finds the change after <see cref="StoreLink.CacheTime"/>.</summary>
    private static readonly SendSettings _settings = new(TimeSpan.FromSeconds(2));

    private readonly IDisposable _notices = node.Receive(Topics.ChannelDeleted, message =>
    {
        Apply(link, reading, Encoding.UTF8.GetString(message.Payload.Span));
        message.Dispose();
        return null;
    });

    /// <summary>Completes when the members have forgotten what they knew of the channel.</summary>
    /// <returns>Whether all were reached.</returns>
    public async Task<bool> AnnounceAsync(string channel)
    {
        Apply(link, reading, channel);

        // Nodes before 0.5 lack this key. They would pass the notice to the application.
        var members = node.LiveStates().Where(state => state.Owner != node.Self && state.Find(SharedSettings.Durable) is not null);
        var sends = members.Select(member => node.SendAsync(member.Owner, Encoding.UTF8.GetBytes(channel), Profile.Control, Topics.ChannelDeleted, _settings).AsTask());
        var reached = (await Task.WhenAll(sends).ConfigureAwait(false)).Count(static result => result.Outcome == Outcome.Delivered);
        return reached >= node.Membership.Members.Count(static member => member.IsPresent) - 1;
    }

    public void Dispose() => _notices.Dispose();

    private static void Apply(StoreLink link, ReadServices reading, string channel)
    {
        if (channel == TimedChannels.Owners)
        {
            // Version 0.6.0 only forgets a channel that it does not use.
            reading.Backend()?.Delayed.Join();
            return;
        }

        link.ForgetChanged(channel);
        foreach (var member in reading.MembersOf(channel))
        {
            member.Refresh();
        }
    }
}
