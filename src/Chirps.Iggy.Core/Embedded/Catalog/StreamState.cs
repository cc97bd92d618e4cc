namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The stored state of a stream.</summary>
internal sealed record StreamState(uint Id, string Name, ulong CreatedMicroseconds) : INamed
{
    public NamedTable<TopicState> Topics { get; init; } = NamedTable<TopicState>.Empty;
}
