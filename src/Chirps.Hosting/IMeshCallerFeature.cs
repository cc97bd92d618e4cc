namespace Chirps.Hosting;

/// <summary>The node that sent an HTTP request over the mesh. Get it with <c>context.Features.Get&lt;IMeshCallerFeature&gt;()</c>, which returns <see langword="null"/> for other requests.</summary>
public interface IMeshCallerFeature
{
    /// <summary>The calling node, authenticated by its certificate.</summary>
    NodeId Node { get; }
}
