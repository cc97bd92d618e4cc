using System.Runtime.ExceptionServices;
using Chirps.Channels.Stores;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Channels.Publishing;

/// <summary>The result of sending messages.</summary>
/// <param name="Parts">The messages that the server has stored or rejected for good, from the first one on without gaps.</param>
/// <param name="Failure">The error that stopped the send; <see langword="null"/> if all messages were handled.</param>
internal readonly record struct WriteResult(WrittenPart[] Parts, Exception? Failure)
{
    /// <summary>The number of messages that were stored or rejected.</summary>
    public int Settled => Parts.Length == 0 ? 0 : Parts[^1].Start + Parts[^1].Count;

    /// <summary>Whether the remaining messages may have been stored.</summary>
    public bool IsUnknown => Failure is not (null or StoreException { MayHaveTakenEffect: false });

    /// <summary>The failure or the first rejection; <see langword="null"/> if all messages were stored.</summary>
    public Exception? Error => Failure ?? Array.Find(Parts, static part => part.Refusal is not null).Refusal;

    /// <summary>Adds the result of the remaining messages.</summary>
    public WriteResult FollowedBy(WriteResult rest)
    {
        var settled = Settled;
        return new WriteResult([.. Parts, .. rest.Parts.Select(part => part with { Start = settled + part.Start })], rest.Failure);
    }

    /// <summary>Throws the <see cref="Error"/>, if there is one.</summary>
    public void EnsureStored()
    {
        if (Error is { } error)
        {
            ExceptionDispatchInfo.Throw(error);
        }
    }
}

/// <summary>Messages that were stored together, or one that the server rejected.</summary>
/// <param name="Start">The index of the first message.</param>
/// <param name="Count">The number of messages.</param>
/// <param name="Place">Where they are stored, if the server reports it.</param>
/// <param name="Refusal">Why the server rejected the message.</param>
internal readonly record struct WrittenPart(int Start, int Count, SendPlace? Place, StoreException? Refusal)
{
    /// <inheritdoc cref="Appended.IsExact"/>
    public bool IsExact { get; init; }
}
