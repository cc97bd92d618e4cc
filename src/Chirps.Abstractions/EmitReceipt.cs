using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;

namespace Chirps;

/// <summary>The result of emitting a message.</summary>
/// <param name="MessageId">Identifies the message at the sender and at all receivers.</param>
/// <param name="Accepted">
/// The number of members that have the message, this node included. Control: they have put it into a subscriber's queue. Ephemeral: it was sent to them.
/// </param>
/// <param name="Failed">
/// The members that may have a subscriber, and did not get the message or may not have, ordered by name.
/// If nothing could be sent, for example because the message is too large, this node is the only entry.
/// </param>
[GenerateSerializer, Immutable, Alias("Chirps.EmitReceipt")]
public sealed record EmitReceipt([property: Id(0)] Guid MessageId, [property: Id(1)] int Accepted, [property: Id(2)] IReadOnlyList<MemberReceipt> Failed)
{
    /// <summary>Whether no member failed. Also true if the topic has no subscriber.</summary>
    [JsonIgnore]
    public bool IsAccepted => Failed.Count == 0;

    /// <summary>Returns this receipt if <see cref="IsAccepted"/> is true.</summary>
    /// <exception cref="MeshSendException">A member did not get the message, or that is unknown. Other members may have it.</exception>
    public EmitReceipt EnsureAccepted() => IsAccepted ? this : throw new MeshSendException(Failed[0].Receipt, Failed[0].Member);

    /// <summary>Names the failed members, which the generated method would print as a type name.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(CultureInfo.InvariantCulture, $"MessageId = {MessageId}, Accepted = {Accepted}, Failed = [");
        builder.AppendJoin(", ", Failed.Select(static failed => $"{failed.Member}: {failed.Receipt.Outcome} ({failed.Receipt.Reason})")).Append(']');
        return true;
    }
}
