namespace Chirps.Grains.OrleansInternals;

/// <summary>Tells Orleans' two kinds of clients apart. Code in a silo that is not a grain is a client too.</summary>
internal static class OrleansClients
{
    /// <summary>Whether an id is that of a client outside of the silos, or of one of its observers.</summary>
    public static bool IsExternalClient(this GrainId id) => id.IsClient() && !id.Key.AsSpan().StartsWith("hosted-"u8);
}
