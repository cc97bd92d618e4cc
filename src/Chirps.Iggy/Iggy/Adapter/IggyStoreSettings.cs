using Chirps.Node;

namespace Chirps.Iggy.Adapter;

/// <summary>The settings of an <see cref="IggyStore"/>.</summary>
internal sealed record IggyStoreSettings
{
    /// <inheritdoc cref="IggyOptions.Copies" path="/summary"/>
    public int Copies { get; init; }

    /// <inheritdoc cref="IggyOptions.SegmentBytes" path="/summary"/>
    public int SegmentBytes { get; init; } = IggyOptions.DefaultSegmentBytes;

    /// <summary>Called with the reason if a crash of the server may lose confirmed messages.</summary>
    public Action<string>? OnCaveat { get; init; }

    /// <summary>Called before the stream is created. Throws if it must not be created.</summary>
    public Action? BeforeNewStream { get; init; }

    /// <summary>Called after a channel was found or created.</summary>
    public Action? OnStreamFound { get; init; }

    /// <summary>Returns the names with stored offsets in a channel. Only the process of an embedded server can list them.</summary>
    public Func<string, IEnumerable<string>>? StoredReaders { get; init; }
}
