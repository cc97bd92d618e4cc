namespace Chirps.Tests.Node;

/// <summary>Damages small files.</summary>
public static class SmallFileDamage
{
    public static TheoryData<string> Kinds => ["bit", "zeros", "cut", "empty"];

    public static void Apply(string path, string kind)
    {
        var bytes = File.ReadAllBytes(path);
        var middle = bytes.Length / 2;
        byte[] damaged = kind switch
        {
            "bit" => [.. bytes[..middle], (byte)(bytes[middle] ^ 1), .. bytes[(middle + 1)..]],
            "zeros" => new byte[bytes.Length],
            "cut" => bytes[..middle],
            _ => [],
        };
        File.WriteAllBytes(path, damaged);
    }
}
