using Chirps.Engine.Membership;

namespace Chirps.Engine.Wire;

/// <summary>A run of writes of one node. Its name and keys are views of the bytes it was read from.</summary>
internal readonly ref struct WireDelta
{
    /// <summary>The name of the owner, UTF-8.</summary>
    public ReadOnlySpan<byte> Name { get; init; }

    /// <summary>The generation of its process.</summary>
    public Generation Generation { get; init; }

    /// <summary>The sender no longer records deletions up to this version.</summary>
    public ulong LastGcVersion { get; init; }

    /// <summary>The version that the run follows; zero when it starts over.</summary>
    public ulong From { get; init; }

    /// <summary>A receiver that had everything up to <see cref="From"/> has everything up to this version afterwards.</summary>
    public ulong MaxVersion { get; init; }

    /// <summary>The keys, checked when read. <see cref="StateCodec.TryNextKey"/> takes them one by one.</summary>
    public ReadOnlySpan<byte> Keys { get; init; }
}
