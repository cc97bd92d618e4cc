using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>
/// Decides which name a file <c>node-id</c> stands for. The file has no checksum, and a wrong bit usually gives another valid name, which would leave the node's data unused.
/// So it is compared with the names of the other files.
/// </summary>
internal static partial class GeneratedName
{
    public const string FirstFile = "node-id";

    private const string Prefix = "node-";
    private const int Digits = 12;

    /// <summary>So many characters of a name are not those of another one by chance.</summary>
    private const int DistinctLength = 13;

    public static MemberId Create() => MemberId.Parse(Prefix + RandomNumberGenerator.GetHexString(Digits, lowercase: true));

    public static bool IsFile(string path) => FileName().IsMatch(Path.GetFileName(path));

    /// <summary>Returns the name, or <see langword="null"/> if the node needs a new one. Changes nothing.</summary>
    /// <param name="path">The file.</param>
    /// <param name="text">Its content; <see langword="null"/> if it was missing. Deleting it is the way to get a new name.</param>
    public static (MemberId? Name, FileFinding Finding) Resolve(string path, string? text)
    {
        var directory = Path.GetDirectoryName(Path.GetFullPath(path))!;
        MemberId[] known = [.. NodeFile.Generation.NodesIn(directory)];
        MemberId? stored = MemberId.TryParse(text ?? "", out var parsed) ? parsed : null;
        if (stored is not null && known.Contains(parsed))
        {
            return (stored, FileFinding.Intact(path));
        }

        // The other files are only counted: opening one would keep a process that starts now from locking it.
        string[] generated = [.. known.Where(node => !File.Exists(NodeClaim.PathOf(directory, node))).Select(static node => node.ToString()).Where(static name => Name().IsMatch(name))];
        var otherFiles = Directory.EnumerateFiles(directory).Count(other => IsFile(other) && Path.GetFileName(other) != Path.GetFileName(path));
        var isOnlyName = otherFiles == 0 && generated.Length == 1;
        if (text is not null && Array.FindAll(generated, name => IsDamagedFormOf(text, name, isOnlyName)) is [var original])
        {
            return (MemberId.Parse(original), new FileFinding(path, FileVerdict.Repairable, "it does not have the name of the node's other files", $"The node restores the name '{original}'"));
        }

        // An empty file is also what a power failure during the first start leaves.
        if (stored is not null || generated.Length <= otherFiles)
        {
            return (stored, FileFinding.Intact(path));
        }

        var names = string.Join(" or ", generated.Order(StringComparer.Ordinal));
        var atStart = $"The node takes a new name, and the data of its former one stays unused. To use that data, stop the node and write the former name into the file: {names}";
        return (null, new FileFinding(path, FileVerdict.Loss, text is null ? "it is missing" : "it contains no name", atStart));
    }

    private static bool IsDamagedFormOf(string text, string name, bool isOnlyName)
    {
        if (name.StartsWith(text, StringComparison.Ordinal))
        {
            return isOnlyName || text.Length >= DistinctLength;
        }

        var hasOneWrongCharacter = text.Length == name.Length && text.Zip(name).Count(static pair => pair.First != pair.Second) == 1;
        return hasOneWrongCharacter || (isOnlyName && !MemberId.TryParse(text, out _));
    }

    [GeneratedRegex("^node-id(-[0-9]+)?$")]
    private static partial Regex FileName();

    [GeneratedRegex("^node-[0-9a-f]{12}$")]
    private static partial Regex Name();
}
