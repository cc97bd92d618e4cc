using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The result of validating a catalog change: the records to write, or the reason for the rejection.</summary>
/// <param name="Status">Ok, or the reason for the rejection.</param>
/// <param name="Records">The changed items; empty if nothing changes.</param>
internal readonly record struct CatalogChange(IggyStatus Status, params CatalogRecord[] Records);
