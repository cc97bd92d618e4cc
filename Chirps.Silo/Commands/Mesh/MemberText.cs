using System.Globalization;
using Chirps.Hosting.Http;
using Chirps.Quic;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Prints one member: its state and link, the accusations against it, and recent state changes.</summary>
internal static class MemberText
{
    /// <summary>How many state changes are shown, the newest last.</summary>
    private const int ChangesShown = 8;

    public static void Print(NodeCall call, MemberReply reply)
    {
        var member = reply.Member;
        Terminal.WriteLine(
            call.Output,
            $"{member.Id} {(member.State == MemberState.Left ? "has" : "is")} ",
            member.State.ToString().ToLowerInvariant(),
            MembersCommand.Color(member.State),
            $" since {DisplayFormat.Clock(member.Since)}, at {member.Address}, generation {member.Generation}, incarnation {member.Incarnation}.");
        call.WriteLine(reply.Link is { Connected: true } link ? Describe(link) : "Not connected.");
        if (reply.Evidence is { } evidence)
        {
            call.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Its heartbeat is {evidence.Phi:0.0} intervals late; {(evidence.Accusations.Count == 0 ? "there are no accusations." : "accusations, the newest last:")}"));
            foreach (var accusation in evidence.Accusations)
            {
                call.WriteLine($"  {DisplayFormat.Clock(accusation.At)}  {Sentence(accusation)}");
            }
        }

        foreach (var change in reply.History.TakeLast(ChangesShown))
        {
            var transition = change.OldState is { } old ? $"{old} -> {change.NewState}" : change.NewState.ToString();
            call.WriteLine($"  {DisplayFormat.Clock(change.At)}  {transition}{(change.Accuser is { } accuser ? $", accused by {accuser}" : "")}");
        }
    }

    private static string Sentence(MemberAccusation accusation)
    {
        var parts = new List<string> { $"by {accusation.Accuser?.Value ?? "an unknown member"}" };
        if (accusation.Helpers.Count > 0)
        {
            parts.Add($"helpers got no reply: {string.Join(", ", accusation.Helpers.Select(helper => helper.Id.Value))}");
        }

        if (accusation.Confirmations.Count > 0)
        {
            parts.Add($"confirmed by {string.Join(", ", accusation.Confirmations.Select(one => one.By.Value).Distinct())}");
        }

        parts.Add(accusation.Outcome switch
        {
            AccusationResult.Open => "can still be refuted",
            AccusationResult.Refuted => "refuted",
            AccusationResult.Left => "the member had left",
            _ => "declared dead",
        });
        return string.Join("; ", parts);
    }

    private static string Describe(LinkStatistics link)
    {
        var transport = link.Handshake == nameof(HandshakeKind.Tcp) ? " over TCP" : "";
        var dialer = link.Outgoing ? "this node" : "the member";
        var inFlight = link.Lanes.Sum(static lane => (long)lane.Unsettled + lane.Waiting);
        return $"Connected{transport}, dialed by {dialer}; round trip {DisplayFormat.Milliseconds(link.SmoothedRtt.TotalMilliseconds)}, "
            + $"{DisplayFormat.Count(link.DatagramsLost)} datagrams lost, {DisplayFormat.Count(inFlight)} messages in flight.";
    }
}
