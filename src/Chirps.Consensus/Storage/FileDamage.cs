namespace Chirps.Consensus.Storage;

/// <summary>A file without which a replica cannot know what it has confirmed.</summary>
/// <param name="Path">The file or folder.</param>
/// <param name="Problem">What is wrong, such as "its checksum is wrong".</param>
internal sealed record FileDamage(string Path, string Problem)
{
    /// <summary>What the operator of an application's own Raft node has to do.</summary>
    public const string Advice = "Remove this node from its groups, and let it join under a new name";

    public static FileDamage Missing(string path) => new(path, "it is missing");

    public InvalidDataException ToException() => new($"{this} {Advice}.");

    public override string ToString() => $"{Path} is damaged: {Problem}.";
}
