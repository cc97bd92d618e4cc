namespace Chirps.Iggy.Channels;

/// <content>Follows partitions whose offsets start again, while the reader still handles their former messages.</content>
public sealed partial class ChannelFeed
{
    /// <summary>How often a feed without room checks its partitions.</summary>
    private static readonly TimeSpan _fullCheckInterval = TimeSpan.FromSeconds(5);

    private volatile ChannelItem[] _restarts = [];
    private bool _hasGoneBack;

    /// <summary>The gaps that lead back, and that the reader has not passed. Progress beyond their offsets would skip new messages.</summary>
    internal ChannelItem[] Restarts => _restarts;

    /// <summary>A group keeps its progress itself.</summary>
    private bool TracksRestarts => _isReportedTo && _start.Group is null;

    /// <summary>Records that the position of the reader is behind a gap.</summary>
    internal void Pass(ChannelItem gap)
    {
        lock (_gate)
        {
            _restarts = Array.FindAll(_restarts, one => !ReferenceEquals(one, gap));
        }
    }

    /// <summary>Moves back, because the offsets of a partition have started again.</summary>
    private bool GoBack(int partition, ulong first)
    {
        if (first >= _next[partition])
        {
            return false;
        }

        var gap = Gap(partition, first);
        (_recorded, _hasGoneBack) = (default, true);
        lock (_gate)
        {
            _restarts = TracksRestarts ? [.. _restarts, gap] : [];
        }

        Add([gap]);
        return true;
    }

    private async Task FindRestartsAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        foreach (var (index, partition) in _partitions.Index())
        {
            partition.Cursor!.Invalidate();
            if (await partition.Cursor.CheckAsync(store, _next[index], cancellationToken).ConfigureAwait(false) is { } first)
            {
                _ = GoBack(index, first);
            }
        }

        await RecordNameAsync(store, cancellationToken).ConfigureAwait(false);
    }
}
