using Chirps.Base;
using Chirps.Channels.Backend;
using Chirps.Consensus.Storage;
using Chirps.Consensus.Voting;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Silo.Commands.Shell;

namespace Chirps.Silo.Commands.Data;

/// <summary>Finds the parts of a node in a directory, and passes each to the check of its owner, which shares its decisions with the start.</summary>
internal sealed class DataCheck
{
    /// <summary>Enough for a folder with the data directories of several nodes. Links are followed, because a store may be on another disk; this also ends their cycles.</summary>
    private const int DepthMax = 4;

    private const string StoreLock = "lock";

    private readonly List<FileFinding> _findings = [];
    private readonly List<string> _skipped = [];
    private readonly List<string> _notes = [];
    private readonly CancellationToken _interrupted;

    private DataCheck(CancellationToken interrupted) => _interrupted = interrupted;

    /// <exception cref="CommandException">The path has no data of Chirps, cannot be read, or is in use.</exception>
    public static async Task<DataReport> RunAsync(string path, CancellationToken cancellationToken)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        var check = new DataCheck(cancellationToken);
        try
        {
            if (Directory.Exists(full))
            {
                RefuseIfHeld(NodeFileCheck.LocksAbove(full));
                check.CheckFolder(full, depth: 0);
            }
            else if (File.Exists(full))
            {
                await check.CheckFileAsync(full);
            }
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            throw new CommandException(ExitCode.Usage, FileErrors.WithAdvice(exception.Message, exception, "Run the check as the user of the node."));
        }

        var problem = Path.Exists(full) ? "contains no data of Chirps" : "does not exist";
        return check._findings.Count > 0
            ? new DataReport(check._findings, check._skipped, check._notes)
            : throw new CommandException(ExitCode.Usage, $"{path} {problem}. Name the Mesh:DataDirectory of a node, or a backup");
    }

    private static FileFinding[]? CheckPartOfAnyVersion(string folder)
    {
        try
        {
            return CheckPart(folder)?.ToArray();
        }
        catch (NewerFormatException newer)
        {
            return [newer.ToFinding()];
        }
    }

    /// <returns><see langword="null"/> if the folder is not that of one part.</returns>
    private static IEnumerable<FileFinding>? CheckPart(string folder) => KindOf(folder) switch
    {
        "outbox" => DurableFiles.CheckOutbox(folder),
        "consensus" => VoterFiles.Check(folder),

        // Stores and voters can be configured to use any directory.
        _ when StoreFiles.HasStore(folder) || File.Exists(Path.Combine(folder, StoreLock)) => CheckStore(folder),
        _ when VoterFiles.Names.Count(name => File.Exists(Path.Combine(folder, name))) > 1 => VoterFiles.Check(folder),
        _ when RaftFiles.IsStore(folder) => RaftFiles.Check(folder),
        _ => NodeFileCheck.OfFolder(folder),
    };

    /// <summary>Returns <c>outbox</c> for <c>outbox/node-1</c>.</summary>
    private static string? KindOf(string folder) => Path.GetFileName(Path.GetDirectoryName(folder));

    private static IEnumerable<FileFinding> CheckStore(string folder)
    {
        RefuseIfHeld([Path.Combine(folder, StoreLock)]);
        return DurableFiles.CheckStore(folder).Concat(HostingRecord.Check(folder));
    }

    /// <summary>The files of a running node change during the check, and would look damaged.</summary>
    private static void RefuseIfHeld(IEnumerable<string> locks)
    {
        if (locks.FirstOrDefault(LockFile.IsHeld) is { } held)
        {
            throw new CommandException(ExitCode.Usage, $"a running process holds {held}. Stop its node first, or ask it with 'chirps status'");
        }
    }

    private async Task CheckFileAsync(string path)
    {
        if (NodeFileCheck.OfFile(path) is { } own)
        {
            _findings.Add(own);
            return;
        }

        await using var archive = await CommandInput.OpenAsync(path, _interrupted);
        try
        {
            var findings = await DurableFiles.CheckBackupAsync(archive, _interrupted);
            _findings.AddRange(findings.Select(finding => finding with { Path = Path.Join(path, finding.Path) }).DefaultIfEmpty(FileFinding.Intact(path)));
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            var variable = OperatingSystem.IsWindows() ? "TMP" : "TMPDIR";
            var advice = $"The check unpacks the backup in {Path.GetTempPath()}. If that is not writable or has no room, set {variable} to another directory";
            throw new CommandException(ExitCode.Usage, $"{exception.Message.TrimEnd('.')}. {advice}");
        }
    }

    private void CheckFolder(string folder, int depth)
    {
        _interrupted.ThrowIfCancellationRequested();
        string[] files = [.. Directory.GetFiles(folder).Order(StringComparer.Ordinal)];
        RefuseIfHeld(files.Where(NodeFileCheck.IsLock));

        if (NodeFileCheck.Newer(folder) is [_, ..] newer)
        {
            _findings.AddRange(newer);
            return;
        }

        // A link whose target is missing is listed as a file.
        var dangling = Array.FindAll(files, static file => File.ResolveLinkTarget(file, returnFinalTarget: true) is { Exists: false });
        const string Remedy = "The node cannot use the data behind it. Mount its disk, or correct the link";
        _findings.AddRange(dangling.Select(static link => new FileFinding(link, FileVerdict.Blocked, $"it is a link to {new FileInfo(link).LinkTarget}, which does not exist", Remedy)));
        if (OtherNodesData.OwnersIn(folder) is { Length: > 1 } owners)
        {
            _notes.Add($"{folder} has the data of several nodes: {string.Join(", ", owners)}. Unless they share it on purpose, volumes or names were mixed up");
        }

        // A part can share its folder with the node's own files, such as an authority in the data directory.
        var part = CheckPartOfAnyVersion(folder);
        _findings.AddRange(part ?? []);
        if (part is not null && !files.Any(NodeFileCheck.IsLock))
        {
            return;
        }

        _findings.AddRange(NodeFileCheck.Missing(folder));
        foreach (var file in files.Except(dangling))
        {
            if (NodeFileCheck.OfFile(file) is { } finding)
            {
                _findings.Add(finding);
            }
            else if (part is null && Path.GetFileName(file) != ".gitignore")
            {
                _skipped.Add(file);
            }
        }

        foreach (var child in Directory.GetDirectories(folder).Order(StringComparer.Ordinal))
        {
            if (depth == DepthMax || IsUnused(Path.GetFileName(child)))
            {
                _skipped.Add(child);
            }
            else
            {
                CheckFolder(child, depth + 1);
            }
        }
    }

    /// <summary>What a voter has moved aside, and the folder that ext4 has at the root of a volume, which only root may read.</summary>
    private static bool IsUnused(string name) => name == "lost+found" || name.Contains(".replaced-", StringComparison.Ordinal);
}
