namespace Chirps;

/// <summary>The reply of one member to a request that was sent to several.</summary>
/// <param name="From">The member.</param>
/// <param name="Value">The reply; the default value if there is none.</param>
/// <param name="Problem">Why there is no reply; <see langword="null"/> if there is one.</param>
public sealed record MeshAnswer<T>(NodeId From, T? Value, MeshRequestException? Problem)
{
    /// <summary>Whether the member has replied.</summary>
    public bool IsAnswered => Problem is null;
}
