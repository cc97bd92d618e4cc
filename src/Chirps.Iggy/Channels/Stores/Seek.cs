using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Stores;

/// <summary>Where <see cref="IChannelStore.FindAsync"/> starts.</summary>
internal readonly record struct Seek(SeekKind Kind, ulong Value = 0)
{
    public static Seek Oldest => new(SeekKind.Oldest);

    /// <summary>Selects the newest messages.</summary>
    public static Seek Newest => new(SeekKind.Newest);

    /// <summary>Starts at an offset, or at the next one that exists.</summary>
    public static Seek Offset(ulong offset) => new(SeekKind.Offset, offset);

    /// <summary>Starts with the first message that was stored at or after a time.</summary>
    public static Seek Time(DateTimeOffset instant) => new(SeekKind.Time, IggyTime.ToMicroseconds(instant));
}

internal enum SeekKind
{
    Oldest,
    Newest,
    Offset,
    Time,
}
