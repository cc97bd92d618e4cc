using Chirps.Consensus;
using Chirps.Consensus.Replication;
using Chirps.Engine.Interest;
using Chirps.Engine.Messaging;
using Chirps.Grains.Federation;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Node.Requests;
using Chirps.Node.Streams;
using Chirps.Tests.Architecture;

namespace Chirps.Tests.Documents;

/// <summary>The limits in <c>docs/reference/limits.md</c> that are constants of the code have the values of those constants.</summary>
public sealed class LimitTableTests
{
    public static TheoryData<string, FormattableString> Limits => new()
    {
        { "a node, cluster, role or zone", $"1 to {NodeId.LengthMax} of" },
        { "a topic, a key-value", $"1 to {FrameCodec.TopicBytesMax} bytes" },
        { "the topic of a request", $"1 to {RequestFrame.TopicBytesMax} bytes" },
        { "a lease, a schedule", $"1 to {ConsensusLimits.NameLengthMax:N0} characters" },
        { "an Orleans cluster", $"1 to {ClusterNameRule.BytesMax} bytes" },
        { "a [pattern]", $"{PatternShape.TokensMax} tokens" },
        { "different topics and patterns", $"{InterestLimits.Default.Keys:N0}, with {InterestLimits.Default.Shapes} " },
        { "roles of a node", $"{MemberLabels.RolesMax} |" },
        { "open byte streams", $"{NodeStreams.AcceptedMax:N0} for each service" },
        { "voters", $"{RaftNodeOptions.VotersMax} |" },
        { "shards", $"{ConsensusLimits.LeasesMax:N0} |" },
        { "a lease time", $"{ConsensusLimits.LeaseTimeMax.TotalMinutes} minutes" },
        { "one value", $"{ConsensusLimits.ValueBytesMax >> 20} MiB" },
        { "all values", $"{ConsensusLimits.ValuesMax:N0} |" },
        { "holders and waiters", $"{ConsensusLimits.LeasesMax:N0} |" },
        { "names of held leases", $"{ConsensusLimits.LeaseNameCharactersMax / 1_000_000} million" },
        { "sessions", $"{ConsensusLimits.SessionsMax:N0} |" },
        { "lease times on a node", $"{ConsensusLimits.LeaseTimesMax} |" },
        { "concurrent calls of a silo", $"{ForeignCalls.CallsMax:N0} to other clusters" },
        { "revoked nodes", $"{RevocationList.Max:N0}, " },
        { "an invitation", $"{Invitation.NamesMax} names of {NodeId.LengthMax} characters; `--count` {Invitation.CountMax:N0};" },
    };

    [Theory]
    [MemberData(nameof(Limits), DisableDiscoveryEnumeration = true)]
    public void The_page_has_the_limit_of_the_code(string subject, FormattableString limit)
    {
        var rows = File.ReadAllLines(Path.Combine(Repository.Root, "docs", "reference", "limits.md"));

        var row = Assert.Single(rows, row => row.StartsWith($"| {subject}", StringComparison.Ordinal));

        Assert.Contains($" | {FormattableString.Invariant(limit)}", row, StringComparison.Ordinal);
    }
}
