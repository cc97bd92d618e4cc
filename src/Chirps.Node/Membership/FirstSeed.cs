namespace Chirps.Node;

/// <summary>Selects one node among those that start together with the same seeds, before any of them knows another. Not thread-safe.</summary>
/// <remarks>No answer is final: after a restart, a name server can give the former address of a node for a while.</remarks>
internal sealed class FirstSeed(INodeContext node, NameResolver resolver, TimeProvider time)
{
    private static readonly TimeSpan _answerAge = TimeSpan.FromSeconds(1);

    private readonly SeedNames _names = new([.. node.Options.Mesh.Seeds.Nodes.Take(1)], resolver, time);
    private long? _askedAt;
    private bool _isSelf;

    /// <summary>The running look-up; <see langword="null"/> if there is none.</summary>
    public Task<bool>? Pending { get; private set; }

    /// <summary>Returns whether the last answer made this node the first seed, and asks again if it is old. If the name stands for many nodes, the lowest address is first.</summary>
    public bool IsSelf(CancellationToken cancellationToken)
    {
        if (Pending is null && (_askedAt is not { } asked || time.GetElapsedTime(asked) >= _answerAge))
        {
            _askedAt = time.GetTimestamp();
            Pending = AskAsync(cancellationToken);
        }

        if (Pending is { IsCompleted: true } answer)
        {
            Pending = null;
            _isSelf = answer.GetAwaiter().GetResult();
        }

        return _isSelf;
    }

    private async Task<bool> AskAsync(CancellationToken cancellationToken)
    {
        var (found, _) = await _names.ResolveAsync(cancellationToken).ConfigureAwait(false);
        return found.Count > 0 && Endpoints.IsOwn(found.Min().ToIPEndPoint(), node.Membership.Self.Address.ToIPEndPoint(), node.Options.Mesh.AdvertiseAddress);
    }
}
