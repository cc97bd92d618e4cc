using System.IO.Hashing;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;

namespace Chirps.Channels.Monitoring;

/// <summary>The names under which readers on this node store their progress. Thread-safe.</summary>
internal sealed class ReaderNames
{
    private readonly Lock _gate = new();
    private readonly HashSet<ReaderName> _used = [];

    /// <summary>Raised when a reader starts or stops.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>The readers, by the hash that is published to other nodes.</summary>
    public ILookup<ulong, ReaderName> All
    {
        get
        {
            lock (_gate)
            {
                return _used.ToLookup(static reader => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{reader.Channel}\0{reader.Name}")));
            }
        }
    }

    /// <summary>Registers a reader.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="name">The name of the reader.</param>
    /// <param name="movesBetween">Returns the nodes between which this reader moves; see <see cref="ChannelStart.MovesBetween"/>.</param>
    /// <returns>Dispose it when the reader stops. <see langword="null"/> for names that no other node can use.</returns>
    public IDisposable? Use(string channel, string name, Func<IReadOnlyList<MemberId>>? movesBetween = null)
    {
        if (DurableChannels.IsReserved(name))
        {
            return null;
        }

        var reader = new ReaderName(channel, name, movesBetween, Remove);
        lock (_gate)
        {
            _used.Add(reader);
        }

        Changed.Raise();
        return reader;
    }

    private void Remove(ReaderName reader)
    {
        lock (_gate)
        {
            _used.Remove(reader);
        }

        Changed.Raise();
    }
}

/// <summary>The use of a name by one reader, until it is disposed.</summary>
internal sealed class ReaderName(string channel, string name, Func<IReadOnlyList<MemberId>>? movesBetween, Action<ReaderName> remove) : IDisposable
{
    public string Channel => channel;

    public string Name => name;

    /// <summary>Whether the same name on another node means another reader.</summary>
    public bool ConflictsWith(MemberId node) => movesBetween?.Invoke().Contains(node) != true;

    public void Dispose() => remove(this);
}
