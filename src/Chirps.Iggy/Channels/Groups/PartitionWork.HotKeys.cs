namespace Chirps.Channels.Groups;

/// <content>A key is hot if its backlog keeps the messages of other keys from being read. Hot keys share half of the memory, until they have no backlog.</content>
internal sealed partial class PartitionWork
{
    /// <summary>A key is hot only if its messages wait in memory for this long. Its handler is then so much slower than reading that a second read costs little.</summary>
    public const long HotMilliseconds = 100;

    /// <summary>A key is hot only if it has at least one of this many parts of the memory.</summary>
    private const int HotParts = 128;

    private const int HotKeysMax = OpenMax / 4;

    private readonly HashSet<KeyQueue> _hot = [];
    private long _hotCheckAt = long.MinValue;

    /// <summary>Whether no message has waited for a place at some time since the last check. Otherwise further keys could not start either.</summary>
    private bool _hasStartedAll;

    private (int Count, long Bytes) HotShare => (OpenMax / 2 / _hot.Count, OpenBytesMax / 2 / _hot.Count);

    /// <summary>Whether a key is hot, and has filled one of several parts of its share.</summary>
    private bool HasShare(KeyQueue key, int parts) => _hot.Count > 0 && _hot.Contains(key) && (key.Items.Count * parts >= HotShare.Count || key.Bytes * parts >= HotShare.Bytes);

    private void SetHotKeysAside(long now)
    {
        if (now < _hotCheckAt || (!_hasStartedAll && _ready.Count > 0))
        {
            return;
        }

        (_hotCheckAt, _hasStartedAll) = (now + (HotMilliseconds / 2), false);
        _hot.UnionWith(_keys.Values.Where(IsNewlyHot).Take(HotKeysMax - _hot.Count));
        foreach (var key in _hot)
        {
            Trim(key, HotShare.Count, HotShare.Bytes);
        }

        bool IsNewlyHot(KeyQueue key)
            => key.Items.Count > 1 && (key.Items.Count >= OpenMax / HotParts || key.Bytes >= OpenBytesMax / HotParts) && now - key.Items.Peek().ReadAt >= HotMilliseconds && !_hot.Contains(key);
    }
}
