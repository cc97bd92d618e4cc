using Chirps.Engine.Membership;
using Chirps.Iggy.Hosting;
using Chirps.Node;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>A node of a <see cref="HostWorld"/> with its disk. The first one is the first seed. Temporary ones and visitors run once.</summary>
internal sealed class SimulatedMachine(HostWorld world, int number, DiskKind disk, bool isVisitor)
{
    private ulong _generation;

    public MemberId Name { get; } = MemberId.Parse($"{(isVisitor ? "job" : disk.ToString().ToLowerInvariant())}-{number}");

    public DiskKind Disk => disk;

    public bool IsVisitor => isVisitor;

    public SimulatedStore? Store { get; set; }

    public HostingRecord Record { get; set; } = new();

    public SimulatedHost? Process { get; private set; }

    public bool IsGone { get; private set; }

    /// <summary>Whether its disk has ended while it had a store, or the record of one.</summary>
    public bool HasLostDisk { get; private set; }

    /// <summary>A lasting first seed keeps its place. Otherwise the seeds are a name for all pods, of which the oldest is first.</summary>
    public bool IsFirstSeed => world.Machines[0].Disk == DiskKind.Lasting ? number == 0 : world.Machines.Find(static one => one is { Process: not null, IsVisitor: false }) == this;

    public SimulatedHost Start(bool applicationStarts = true)
    {
        world.Record($"{Name} starts{(applicationStarts ? "" : ", but its application does not")}");
        _generation = Math.Max(_generation + 1, (ulong)world.Time.ToUnixTimeMilliseconds());
        return Process = new SimulatedHost(world, this, _generation, applicationStarts);
    }

    public void Kill()
    {
        world.Record($"{Name} is killed");
        End(isLossKnown: true);
    }

    public void LoseDisk()
    {
        world.Record($"{Name} loses its disk");
        Process = null;
        Erase(isLossKnown: true);
    }

    /// <param name="isLossKnown">Whether a fault or a line in the log explains the loss of the disk.</param>
    public void End(bool isLossKnown)
    {
        Process = null;
        IsGone = isVisitor || disk == DiskKind.Temporary;
        if (IsGone)
        {
            Erase(isLossKnown);
        }
    }

    private void Erase(bool isLossKnown)
    {
        world.Explain(isLossKnown ? Store : null);
        HasLostDisk |= Store is not null || (!IsGone && !Record.Host.IsDefault);
        world.MayGoBack |= Store is not null;
        (Store, Record) = (null, new HostingRecord());
    }
}

/// <summary>One copy of a store.</summary>
internal sealed class SimulatedStore(ulong id)
{
    public ulong Id => id;

    public List<int> Messages { get; private init; } = [];

    /// <summary>How many of the messages the reader has processed.</summary>
    public int Progress { get; set; }

    /// <summary>How many were handed over to each other store.</summary>
    public Dictionary<ulong, int> HandedOver { get; private init; } = [];

    public List<int> Unread => Messages[Progress..];

    public SimulatedStore Copy() => new(id) { Messages = [.. Messages], Progress = Progress, HandedOver = new(HandedOver) };
}
