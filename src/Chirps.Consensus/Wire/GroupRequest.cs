using System.Text;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Wire;

/// <summary>A request about the group and its voters. Nodes without a replica answer it too.</summary>
internal abstract record GroupRequest(RequestKind Kind) : VoterRequest(Kind)
{
    /// <returns>The request; <see langword="null"/> if the kind is unknown.</returns>
    public static GroupRequest? Read(RequestKind kind, ref FieldReader reader) => kind switch
    {
        RequestKind.IsBlank => new IsBlankRequest(),
        RequestKind.Join => new JoinRequest(Origin.Parse(Encoding.UTF8.GetString(reader.Rest().Span))),
        _ => null,
    };

    protected override void Write(FieldWriter writer)
    {
    }

    protected override Reply? ReadReply(ReplyFrame frame) => new AcceptedReply();
}

/// <summary>Accepted if the node belongs to no group; otherwise refused.</summary>
internal sealed record IsBlankRequest() : GroupRequest(RequestKind.IsBlank);

/// <summary>Starts a replica of a group on the node, before the leader adds it to the voters. Refused if the node belongs to another group.</summary>
internal sealed record JoinRequest(Origin Origin) : GroupRequest(RequestKind.Join)
{
    protected override void Write(FieldWriter writer) => writer.Raw(Encoding.UTF8.GetBytes(Origin.ToString()));
}
