using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>A request to a voter. Each derived record writes its own fields, and reads the reply that it expects. Any request can arrive more than once.</summary>
/// <remarks>To add one, give it a <see cref="RequestKind"/> and a line in <see cref="Decode"/>. A voter that does not know the kind declines it.</remarks>
internal abstract record VoterRequest(RequestKind Kind)
{
    /// <summary>The version of the protocol that this node speaks. Nodes that publish none speak version 1.</summary>
    public const int ProtocolVersion = 2;

    /// <summary>How long a voter lets a request wait for a change.</summary>
    public static TimeSpan LongestWait { get; } = TimeSpan.FromSeconds(10);

    /// <returns>The request; <see langword="null"/> if its kind is unknown or a field is missing.</returns>
    public static VoterRequest? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        VoterRequest? request = (RequestKind)reader.Byte() switch
        {
            RequestKind.Renew => RenewRequest.Read(ref reader),
            RequestKind.Change => ChangeRequest.Read(ref reader),
            RequestKind.Acquire => AcquireRequest.Read(ref reader),
            RequestKind.Read => ReadRequest.Read(ref reader),
            RequestKind.List => ListRequest.Read(ref reader),
            RequestKind.Watch => WatchRequest.Read(ref reader),
            RequestKind.Forward => ForwardRequest.Read(ref reader),
            RequestKind.ListValues => ListValuesRequest.Read(ref reader),
            var kind => GroupRequest.Read(kind, ref reader),
        };
        return reader.IsIntact ? request : null;
    }

    public byte[] Encode()
    {
        var writer = new FieldWriter();
        writer.Byte((byte)Kind);
        Write(writer);
        return writer.Detach();
    }

    /// <summary>Reads the reply to this request. A damaged one is declined with <see cref="AnswerKind.Unknown"/>.</summary>
    public Reply DecodeReply(ReadOnlyMemory<byte> bytes) => ReplyFrame.Decode(bytes) switch
    {
        null => DeclinedReply.Unknown,
        { Kind: AnswerKind.Applied or AnswerKind.Value } frame => ReadReply(frame) ?? DeclinedReply.Unknown,
        { Kind: AnswerKind.NotLeader } frame => NotLeaderReply.Read(frame),
        { Code: StateCode.LimitReached, Extension.Length: > 0 } frame => LimitReply.Read(frame),
        var frame => new DeclinedReply(frame.Kind),
    };

    /// <summary>Reads the reply to another request.</summary>
    protected static Reply? ReadReplyOf(VoterRequest request, ReplyFrame frame) => request.ReadReply(frame);

    /// <summary>Writes the fields that follow the kind.</summary>
    protected abstract void Write(FieldWriter writer);

    /// <summary>Reads the reply of a voter that has carried out the request.</summary>
    /// <returns>The reply; <see langword="null"/> if it is damaged.</returns>
    protected abstract Reply? ReadReply(ReplyFrame frame);
}
