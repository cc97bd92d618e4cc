using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>Describes a request, except for its payload.</summary>
/// <param name="Command">The command.</param>
/// <param name="Deadline">The deadline, in clock ticks.</param>
internal readonly record struct IggyCall(IggyCommand Command, long Deadline)
{
    /// <summary>The partition that the request is about, if any.</summary>
    public RouteRequest? Partition { get; init; }

    /// <summary>Whether the client sends the request as a member of a consumer group.</summary>
    public bool IsOfMember { get; init; }

    /// <summary>Whether the request is a poll that stores an offset.</summary>
    public bool Commits { get; init; }

    /// <summary>Whether the request fails, with no effect, instead of waiting for a server that is away.</summary>
    public bool FailsAtOnce { get; init; }

    /// <summary>The effect of the request.</summary>
    public RequestEffect Kind => Command switch
    {
        IggyCommand.SendMessages => RequestEffect.PartitionWrite,
        IggyCommand.StoreConsumerOffset or IggyCommand.DeleteConsumerOffset => RequestEffect.OffsetWrite,
        _ when Commits => RequestEffect.CommittingPoll,
        _ when VsrOperation.Counts(VsrOperation.Of(Command)) => RequestEffect.MetadataChange,
        _ => RequestEffect.Read,
    };
}

/// <summary>The effect of a request, which determines whether it may be repeated.</summary>
internal enum RequestEffect
{
    /// <summary>It changes nothing.</summary>
    Read,

    /// <summary>A poll that stores an offset. A repeat would skip the messages of the lost response.</summary>
    CommittingPoll,

    /// <summary>It stores messages.</summary>
    PartitionWrite,

    /// <summary>It stores or deletes an offset.</summary>
    OffsetWrite,

    /// <summary>It changes streams, topics, groups or users.</summary>
    MetadataChange,
}
