using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>Publishes this node's <see cref="HostCandidate"/>. Thread-safe.</summary>
internal sealed class OwnCandidacy
{
    private readonly Lock _gate = new();
    private readonly INodeContext _node;
    private volatile HostCandidate _current;

    public OwnCandidacy(INodeContext node)
    {
        _node = node;
        _current = new HostCandidate(node.Self, MemberDisk.Detect(node.Options.Mesh, IggyHost.DirectoryOf(node))) { HasCurrentRules = true };
        _ = PublishAsync();
    }

    public HostCandidate Current => _current with { Standing = _node.Standing.With(_current.Disk) };

    public void SetFirst(bool isFirst) => Change(candidate => candidate with { IsFirst = isFirst });

    public void SetStopping() => Change(static candidate => candidate with { IsStopping = true });

    private void Change(Func<HostCandidate, HostCandidate> change)
    {
        lock (_gate)
        {
            var changed = change(_current);
            if (changed != _current)
            {
                _current = changed;
                _ = PublishAsync();
            }
        }
    }

    private async Task PublishAsync()
    {
        try
        {
            await _node.SetReservedAsync(HostCandidate.Key, _current.Encode(), CancellationToken.None).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped.
        }
    }
}
