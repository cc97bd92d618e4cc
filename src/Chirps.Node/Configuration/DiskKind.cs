namespace Chirps.Node;

/// <summary>Whether a node finds its data again after its process, container or pod was replaced.</summary>
public enum DiskKind
{
    /// <summary>Temporary on a container's own layer, on <c>tmpfs</c>, and in Kubernetes on an <c>emptyDir</c> or the <c>VOLUME</c> of an image; otherwise lasting.</summary>
    Auto,

    /// <summary>The node returns with its name and its data.</summary>
    Lasting,

    /// <summary>The data may end with the process.</summary>
    Temporary,
}
