namespace Chirps.Tests;

/// <summary>A file or directory of a <see cref="SimulatedFileSystem"/>, apart from its name: what is on the disk, and what is only in the cache.</summary>
internal sealed class SimulatedInode(bool isDirectory, UnixFileMode mode, byte[] stored)
{
    private const int SectorBytes = 512;

    /// <summary>A change without bytes sets the length to its position.</summary>
    private readonly List<(int Position, byte[]? Bytes)> _unsynced = [];
    private byte[] _stored = stored;
    private byte[] _cached = [.. stored];

    public bool IsDirectory => isDirectory;

    public UnixFileMode Mode => mode;

    /// <summary>What a read returns.</summary>
    public byte[] Cached => [.. _cached];

    /// <summary>What every power failure leaves.</summary>
    public byte[] Stored => [.. _stored];

    public void Write(ReadOnlySpan<byte> bytes, long position) => Change((int)position, bytes.ToArray());

    public void Truncate(long length) => Change((int)length, null);

    public void Sync()
    {
        _unsynced.ForEach(change => Apply(ref _stored, change.Position, change.Bytes));
        Array.Resize(ref _stored, _cached.Length);
        _unsynced.Clear();
    }

    /// <summary>As Linux does: the written bytes stay readable, but no later sync stores them.</summary>
    public void FailSync() => _unsynced.RemoveAll(static change => change.Bytes is not null);

    /// <summary>Returns a content that a power failure can leave. Each sector of a write arrives or not, and an append can be cut, or leave zeros or garbage.</summary>
    public byte[] Torn(Random random)
    {
        var content = Stored;
        var certainLength = content.Length;
        foreach (var (position, bytes) in _unsynced.Where(_ => random.Next(4) > 0))
        {
            if (bytes is null)
            {
                Array.Resize(ref content, position);
                certainLength = Math.Min(certainLength, position);
            }
            else
            {
                WriteSomeSectors(ref content, position, bytes, random);
            }
        }

        return random.Next(3) == 0 ? content[..random.Next(certainLength, content.Length + 1)] : content;
    }

    private static void WriteSomeSectors(ref byte[] content, int position, byte[] bytes, Random random)
    {
        var formerLength = content.Length;
        Array.Resize(ref content, Math.Max(formerLength, position + bytes.Length));
        if (random.Next(2) == 0)
        {
            random.NextBytes(content.AsSpan(formerLength));
        }

        for (var done = 0; done < bytes.Length;)
        {
            var count = Math.Min(bytes.Length - done, SectorBytes - ((position + done) % SectorBytes));
            if (random.Next(3) > 0)
            {
                Array.Copy(bytes, done, content, position + done, count);
            }

            done += count;
        }
    }

    private static void Apply(ref byte[] content, int position, byte[]? bytes)
    {
        Array.Resize(ref content, bytes is null ? position : Math.Max(content.Length, position + bytes.Length));
        bytes?.CopyTo(content, position);
    }

    private void Change(int position, byte[]? bytes)
    {
        if (bytes is not [])
        {
            _unsynced.Add((position, bytes));
            Apply(ref _cached, position, bytes);
        }
    }
}
