namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The stored state of a consumer group. Its members are connections and are not stored.</summary>
/// <param name="Id">Its id within the topic; reused after a deletion.</param>
/// <param name="Name">Its name.</param>
/// <param name="Key">Its permanent key, which identifies its offsets on disk.</param>
internal sealed record GroupState(uint Id, string Name, uint Key);
