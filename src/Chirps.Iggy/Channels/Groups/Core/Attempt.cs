using Chirps.Channels.Retries;

namespace Chirps.Channels.Groups.Core;

/// <summary>A partition that a consumer owns, and what its claim allows now.</summary>
internal interface IClaimedPartition
{
    PartitionWork Work { get; }

    /// <inheritdoc cref="PartitionClaim.MayServe"/>
    bool MayServe { get; }

    /// <summary>Whether the partition must be released, or is lost.</summary>
    bool IsRevoked { get; }

    /// <inheritdoc cref="PartitionClaim.IsStillAssigned"/>
    bool IsStillAssigned { get; }
}

/// <summary>One attempt to handle the first message of a key.</summary>
internal sealed class Attempt(IClaimedPartition partition, KeyQueue key)
{
    public IClaimedPartition Partition => partition;

    public KeyQueue Key => key;

    public ConsumedMessage Message { get; } = key.Cached.Peek().Message;

    /// <summary>Its number, from 1.</summary>
    public int Number { get; } = RetryRule.Next(key.Attempts);

    /// <inheritdoc cref="KeyQueue.Crashes"/>
    public int Crashes { get; } = key.Crashes;

    /// <summary>Whether another crash would give the message up. It then runs alone, so that it is not blamed for another one.</summary>
    public bool IsLastChance => Crashes == OwnedPartition.CrashesMax - 1;

    /// <summary>Whether the message is given up without another call.</summary>
    public bool HasCrashedTooOften => Crashes >= OwnedPartition.CrashesMax;

    /// <inheritdoc cref="PartitionWork.MustRecord"/>
    public bool MustRecord { get; } = partition.Work.MustRecord(key);

    public long StartedAt { get; set; }

    public CancellationToken Token { get; set; }

    /// <summary>When the timeout cancels the token of the running handler.</summary>
    public long TimesOutAt { get; set; } = long.MaxValue;

    /// <summary>When its token was first seen canceled.</summary>
    public long? CanceledAt { get; set; }

    public bool HasReturned { get; set; }

    /// <summary>Whether it has run unusually long.</summary>
    public bool IsLong { get; set; }

    /// <summary>Whether the handler has ignored its token. Nothing waits for it then.</summary>
    public bool IsStuck { get; set; }
}
