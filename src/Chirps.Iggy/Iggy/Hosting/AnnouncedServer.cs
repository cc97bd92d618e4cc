using System.Globalization;
using System.Net;
using System.Text;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>A durable server hosted by a member, as the member describes it in its key-values.</summary>
/// <param name="Host">The hosting node.</param>
/// <param name="Address">The address of the server; empty while it opens its store.</param>
/// <param name="Since">
/// The rank of the server; the lowest one wins. Initially, when its store was created, in microseconds since 1970;
/// an election or a take-over can assign another one. <see langword="null"/> for nodes of version 0.1.
/// </param>
internal sealed record AnnouncedServer(MemberId Host, string Address, ulong? Since)
{
    /// <summary>
    /// The key in which a node offers its server to the nodes that take part in the election. Nodes of version 0.2.0 do not read it, so they use no server before the election is decided.
    /// </summary>
    public const string OfferKey = "chirps/iggy/offer";

    /// <summary>Identifies the store of the host by its creation time. 0 for nodes of version 0.1.</summary>
    public ulong Store { get; init; } = Since ?? 0;

    /// <summary>Whether the members may use the server.</summary>
    public bool IsAnnounced { get; init; } = true;

    /// <summary>Whether the host decides with <see cref="HostElection"/>. <see cref="EarlyVersions"/> do not.</summary>
    public bool IsOffered { get; init; }

    /// <summary>The disk of the store; <see langword="null"/> for version 0.4 and older.</summary>
    public DiskKind? Disk { get; init; }

    /// <inheritdoc cref="HostCandidate.HasCurrentRules"/>
    public bool HasCurrentRules { get; init; }

    /// <summary>Whether its host has opened the store.</summary>
    public bool IsOpen => Address.Length > 0;

    /// <summary>Returns the servers that live members announce.</summary>
    public static IReadOnlyList<AnnouncedServer> In(INodeContext node) => [.. node.LiveStates().Select(Read).OfType<AnnouncedServer>().Where(static server => server.IsAnnounced)];

    /// <summary>Reads the server of a member from its key-values; <see langword="null"/> if it hosts none.</summary>
    public static AnnouncedServer? Read(NodeStateView state)
    {
        var announced = TextOf(state, ReservedKeys.Iggy) is { } address && IPEndPoint.TryParse(address, out _) ? address : null;
        if (TextOf(state, OfferKey)?.Split(' ') is [var offered, var rank, var begun]
            && TryParse(rank, out var since)
            && TryParse(begun, out var store)
            && (offered.Length == 0 || IPEndPoint.TryParse(offered, out _)))
        {
            var host = HostCandidate.Read(state);
            return new AnnouncedServer(state.Owner, offered, since)
            {
                Store = store,
                IsAnnounced = announced is not null,
                IsOffered = true,
                Disk = host?.Disk,
                HasCurrentRules = host is { HasCurrentRules: true },
            };
        }

        ulong? age = TextOf(state, ReservedKeys.IggyStore) is { } text && TryParse(text, out var created) ? created : null;
        return announced is null ? null : new AnnouncedServer(state.Owner, announced, age);
    }

    /// <summary>Returns the value of <see cref="OfferKey"/>.</summary>
    public string ToOffer() => string.Create(CultureInfo.InvariantCulture, $"{Address} {Since} {Store}");

    private static string? TextOf(NodeStateView state, string key) => state.Find(key) is { } entry ? Encoding.UTF8.GetString(entry.Value.Span) : null;

    private static bool TryParse(string text, out ulong number) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
