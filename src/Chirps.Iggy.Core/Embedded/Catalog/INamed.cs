namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>An item that clients identify by id or name.</summary>
internal interface INamed
{
    /// <summary>Its id; reused after a deletion.</summary>
    uint Id { get; }

    string Name { get; }
}
