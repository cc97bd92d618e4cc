namespace Chirps.Tests.DamagedFiles;

internal enum DamageKind
{
    Bit,
    ZeroedBlock,
    Cut,
    Empty,
    Missing,
}

/// <summary>One kind of damage to one file, whose path is relative to the data directory.</summary>
internal sealed record Damage(string Path, DamageKind Kind)
{
    private const int BlockBytes = 4096;

    /// <summary>Returns the kinds of damage that change a file. An empty one can only be missing.</summary>
    public static IEnumerable<Damage> AllOf(string path, byte[] content)
        => Enum.GetValues<DamageKind>()
            .Select(kind => new Damage(path, kind))
            .Where(damage => damage.Kind == DamageKind.Missing || (content.Length > 0 && !damage.Change(content).SequenceEqual(content)));

    public void Apply(string directory)
    {
        var path = System.IO.Path.Combine(directory, Path);
        if (Kind == DamageKind.Missing)
        {
            File.Delete(path);
        }
        else
        {
            File.WriteAllBytes(path, Change(File.ReadAllBytes(path)));
        }
    }

    public override string ToString() => $"{Path} ({Kind})";

    private byte[] Change(byte[] content)
    {
        var middle = content.Length / 2;
        var blockStart = middle / BlockBytes * BlockBytes;
        var blockEnd = Math.Min(blockStart + BlockBytes, content.Length);
        return Kind switch
        {
            DamageKind.Bit => [.. content[..middle], (byte)(content[middle] ^ 1), .. content[(middle + 1)..]],
            DamageKind.ZeroedBlock => [.. content[..blockStart], .. new byte[blockEnd - blockStart], .. content[blockEnd..]],
            DamageKind.Cut => content[..middle],
            _ => [],
        };
    }
}
