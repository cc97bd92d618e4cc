using System.Text.RegularExpressions;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>A kind of <see cref="CheckedFile"/> that each node has in the data directory, and what its damage means. A start and <c>chirps data check</c> both judge by it.</summary>
/// <param name="Prefix">What precedes the node's name in the name of the file.</param>
/// <param name="Released">Matches what 0.4.0 and older have accepted.</param>
/// <param name="Verdict">What damage means.</param>
/// <param name="AtStart">What the node does about damage.</param>
internal sealed partial record NodeFile(string Prefix, Regex Released, FileVerdict Verdict, string AtStart)
{
    public static NodeFile Generation { get; } = new(
        "generation-", LeadingNumber(), FileVerdict.Repairable, "The node takes its generation from the clock, and a higher one if other members know one");

    public static NodeFile ResetSecret { get; } = new("reset-", Secret(), FileVerdict.Repairable, "The node creates a new secret");

    public static NodeFile Members { get; } = new(
        "members-", Port(), FileVerdict.Repairable, "The node learns the addresses of the members again. If it has no seed and stays alone, run 'chirps join ADDRESS'");

    public static NodeFile Revocations { get; } = new(
        "revoked-",
        RevocationLine(),
        FileVerdict.Repairable,
        "The node keeps the revocations whose signature is valid, and gets the others from the members. If no member has them, repeat 'chirps certs revoke'");

    public static NodeFile InvitationUses { get; } = new(
        "invitations-",
        UseLines(),
        FileVerdict.Blocked,
        "The uses of invitations with --count are lost, so the node refuses those. Revoke the ones that are still valid with 'chirps certs revoke --invitation ID', then delete the file");

    /// <summary>The generation is last, because its format tells which version has written the others.</summary>
    public static IReadOnlyList<NodeFile> All { get; } = [ResetSecret, Members, Revocations, InvitationUses, Generation];

    /// <summary>Reports the damaged files of a node that starts, and gives those of released versions their checksum.</summary>
    public static void Prepare(string directory, MemberId node, ILogger logger)
    {
        foreach (var kind in All)
        {
            try
            {
                kind.PrepareOne(directory, node, logger);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // The part that uses the file meets the same error, and knows whether it can continue.
            }
        }
    }

    public string PathOf(string directory, MemberId node) => Path.Combine(directory, Prefix + node);

    /// <summary>Returns the nodes that have such a file.</summary>
    public IEnumerable<MemberId> NodesIn(string directory)
        => Directory.EnumerateFiles(directory, $"{Prefix}*").Select(path => NodeOf(Path.GetFileName(path))).OfType<MemberId>();

    /// <summary>Returns the node of a file; <see langword="null"/> for a file of another kind.</summary>
    public MemberId? NodeOf(string fileName) => fileName.StartsWith(Prefix, StringComparison.Ordinal) && MemberId.TryParse(fileName[Prefix.Length..], out var node) ? node : null;

    /// <exception cref="IOException">The file cannot be opened.</exception>
    public FileContent Read(string directory, MemberId node)
    {
        var content = CheckedFile.Read(PathOf(directory, node), Released.IsMatch);

        // Released versions leave this file empty after a change of the authority.
        var isEmptyList = this == Revocations && content == FileContent.Empty && Generation.Read(directory, node).State == FileState.Released;
        return isEmptyList ? new FileContent(FileState.Released, "", "") : content;
    }

    /// <exception cref="IOException">The file cannot be opened.</exception>
    public FileFinding Check(string directory, MemberId node) => Read(directory, node).ToFinding(PathOf(directory, node), Verdict, AtStart);

    private void PrepareOne(string directory, MemberId node, ILogger logger)
    {
        var (path, content) = (PathOf(directory, node), Read(directory, node));
        switch (content)
        {
            case { State: FileState.Damaged }:
                DamagedFile.Report(logger, content.ToFinding(path, Verdict, AtStart));
                break;
            case { State: FileState.Released, Text: "" }:
                FileSystem.Delete(path);
                break;
            case { State: FileState.Released }:
                PendingRewrites.Add(path, content.Text);
                break;
        }
    }

    [GeneratedRegex(@"^[0-9]+(\s|$)")]
    private static partial Regex LeadingNumber();

    [GeneratedRegex(@"^[0-9a-f]{64}\s*$")]
    private static partial Regex Secret();

    [GeneratedRegex(":[0-9]")]
    private static partial Regex Port();

    [GeneratedRegex(@"^(node|invitation)/\S+ [0-9]+ ")]
    private static partial Regex RevocationLine();

    [GeneratedRegex(@"^(\S+ \S+ \S+\n)+$")]
    private static partial Regex UseLines();
}
