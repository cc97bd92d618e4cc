using Chirps.Iggy.Backend;

namespace Chirps.Channels.Stores;

/// <summary>A name that is recorded in a channel.</summary>
internal sealed record ReaderRecord(ReaderKind Kind, string Name)
{
    /// <summary>Whether a client has joined the store's own group of this name, as members of version 0.3 do.</summary>
    public bool HasMembers { get; init; }

    /// <summary>The name under which Chirps stores its progress.</summary>
    public string ProgressName => Kind == ReaderKind.Group ? DurableChannels.GroupPrefix + Name : Name;
}

internal enum ReaderKind
{
    /// <summary>A group of Chirps, or of another program; see <see cref="DurableChannels.ForeignGroupPrefix"/>.</summary>
    Group,

    /// <summary>A reader that an application has named.</summary>
    Named,

    /// <summary>A name of Chirps itself, which <c>chirps lag</c> does not show.</summary>
    Unlisted,
}
