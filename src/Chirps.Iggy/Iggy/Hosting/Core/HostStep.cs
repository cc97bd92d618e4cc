using Chirps.Engine.Membership;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>What a node does about the store of the mesh.</summary>
internal enum HostState
{
    /// <summary>No server runs, and the disk decides what comes next. Messages wait, because they must not overtake stored ones.</summary>
    Starting,

    /// <summary>Uses the server of another node, or waits for one.</summary>
    Standby,

    /// <summary>Receives the files of the store from its host.</summary>
    Receiving,

    /// <summary>Has the files, and waits until the former host has withdrawn. Until then, the election would hand the store back.</summary>
    Received,

    /// <summary>Opens its store, or creates one.</summary>
    Opening,

    /// <summary>Runs the server, for the mesh or only for itself.</summary>
    Serving,

    /// <summary>Sends the files of the store to another node.</summary>
    Sending,

    /// <summary>Copies its messages to a host that has won the election.</summary>
    Yielding,

    /// <summary>Keeps the store closed while another process has its name. That one may have a copy, and both would confirm different messages at the same offsets.</summary>
    Superseded,

    /// <summary>Could not start or run its server, and tries again.</summary>
    Failed,
}

/// <summary>What <see cref="HostCore"/> asks for next. Each step names the call that reports its end. After an exception, that is <see cref="HostCore.Fail"/>.</summary>
internal abstract record HostStep
{
    /// <summary>Waits until something has changed, or for a time.</summary>
    public sealed record Wait(TimeSpan Time) : HostStep
    {
        /// <summary>The other hosts that have just appeared, and why they do not win.</summary>
        public IReadOnlyList<(MemberId Host, string Why)> Rivals { get; init; } = [];

        /// <summary>Whether the store is on a temporary disk, and no member takes it.</summary>
        public bool IsStranded { get; init; }
    }

    /// <summary>Receives the store. Ends with <see cref="HostCore.EndReceiving"/>.</summary>
    public sealed record Receive(MemberId Host) : HostStep;

    /// <summary>Replaces the record if it differs, and starts the server. Ends with <see cref="HostCore.Opened"/>.</summary>
    public sealed record Open(HostingRecord Former, HostingRecord Record) : HostStep;

    /// <summary>Writes the record.</summary>
    public sealed record Remember(HostingRecord Record) : HostStep;

    /// <summary>Moves the store. The record is written, and <see cref="HostCore.GiveUp"/> is called, before the target may serve it. Ends with <see cref="HostCore.EndTransfer"/>.</summary>
    public sealed record Send(MemberId Target, bool IsAutomatic, HostingRecord Record) : HostStep;

    /// <summary>Hands the messages over, and then writes the record. Ends with <see cref="HostCore.EndTransfer"/>.</summary>
    public sealed record Yield(AnnouncedServer Own, AnnouncedServer Winner, string Why, HostingRecord Record) : HostStep;

    /// <summary>Stops the server.</summary>
    public sealed record Close : HostStep;
}
