using System.Collections.Immutable;
using Chirps.SignalR.Remote;

namespace Chirps.SignalR.Local;

/// <summary>The clients of a group or a user on this instance, and the topic that brings their messages here.</summary>
internal sealed class Audience((FrameKind Kind, string Name) key, IDisposable topic)
{
    public (FrameKind Kind, string Name) Key => key;

    public IDisposable Topic => topic;

    /// <summary>Replaced, never changed, so that delivery needs no lock.</summary>
    public ImmutableHashSet<LocalClient> Clients { get; set; } = [];

    /// <summary>The last wait for the announcement of the topic.</summary>
    public Task<bool>? Announced { get; set; }
}
