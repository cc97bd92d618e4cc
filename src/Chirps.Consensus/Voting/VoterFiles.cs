using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Storage;

namespace Chirps.Consensus.Voting;

/// <summary>Reads and verifies all files of a <see cref="VoterDisk"/>, for a start and for <c>chirps data check</c>. Changes nothing.</summary>
internal sealed class VoterFiles
{
    public const string GroupFile = "group";
    public const string DiskFile = "disk";
    public const string SessionFile = "session";
    public const string VotersFile = "voters";
    public const string FoundedMark = "founded";
    public const string RecoveringMark = "recovering";

    private const string Heals = "The node does not vote until a majority of the other voters has removed it, and then copies their data";
    private const string Waits = "Leases and agreed values wait unless other voters have them. Run chirps leases recover, which keeps what is readable and loses later changes";

    private readonly string _directory;
    private readonly Dictionary<string, FileContent> _contents;
    private readonly RaftFiles _raft;
    private readonly FileDamage[] _damage;

    public VoterFiles(string directory)
    {
        _directory = directory;
        _contents = Names.ToDictionary(static name => name, name => Read(directory, name));
        _raft = new RaftFiles(directory);
        Id = Guid.TryParse(_contents[DiskFile].Text, out var id) ? id : null;
        Remembered = GroupRecord.Parse(_contents[VotersFile].Text.Trim());
        var words = _contents[GroupFile].Text.Trim().Split(' ');
        (Origin, HasFounded, IsRecovering) = (Origin.Parse(words[0]), words.Contains(FoundedMark), words.Contains(RecoveringMark));
        _damage = [.. FindDamage()];
    }

    /// <summary>The small files.</summary>
    public static IReadOnlyList<string> Names { get; } = [DiskFile, GroupFile, VotersFile, SessionFile];

    /// <summary>The id of the disk; <see langword="null"/> if none is readable.</summary>
    public Guid? Id { get; }

    /// <inheritdoc cref="VoterDisk.Origin" />
    public Origin Origin { get; }

    /// <inheritdoc cref="VoterDisk.HasFounded" />
    public bool HasFounded { get; }

    /// <inheritdoc cref="VoterDisk.IsRecovering" />
    public bool IsRecovering { get; }

    /// <inheritdoc cref="VoterDisk.Remembered" />
    public GroupRecord? Remembered { get; }

    /// <inheritdoc cref="RaftFiles.WasInterrupted" />
    public bool WasInterrupted => _raft.WasInterrupted;

    /// <summary>Why the replica must not vote; <see langword="null"/> if it may, or there is none.</summary>
    public FileDamage? Damage => _damage.FirstOrDefault();

    /// <summary>Returns a finding for each file in the folder of a node, such as <c>consensus/node-1</c>.</summary>
    public static IEnumerable<FileFinding> Check(string directory) => new VoterFiles(directory).Findings();

    public static FileContent Read(string directory, string name) => CheckedFile.Read(Path.Combine(directory, name), text => IsReleased(name, text));

    /// <summary>Returns whether 0.3.0 or 0.4.0 can have written a text to a file.</summary>
    public static bool IsReleased(string name, string text) => name switch
    {
        GroupFile => text.Trim().Split(' ') is [var origin, .. var marks] && !Origin.Parse(origin).IsNone && marks.All(static mark => mark is "" or FoundedMark or RecoveringMark),
        VotersFile => GroupRecord.Parse(text.Trim()) is not null,
        _ => Guid.TryParse(text, out _),
    };

    private IEnumerable<FileFinding> Findings()
    {
        var hasCopies = Remembered is { } known && known.Voters.Count(voter => Id is not null && !IsOwn(voter)) > known.Voters.Count / 2;
        var (verdict, atStart) = hasCopies || Remembered is { Voters.Count: > 2 } ? (FileVerdict.Repairable, Heals) : (FileVerdict.Blocked, Waits);
        var small = _contents.Where(static file => file.Value.State != FileState.Missing)
            .Select(file => file.Value.ToFinding(Path.Combine(_directory, file.Key), FileVerdict.Repairable, "The node writes it again"));
        return _damage.Select(damage => new FileFinding(damage.Path, verdict, damage.Problem, atStart))
            .Concat(small)
            .Concat(_raft.Findings(verdict, atStart))
            .DistinctBy(static finding => finding.Path);
    }

    private bool IsOwn(VoterId voter) => Id is { } id && voter.Life == VoterDisk.ShortId(id);

    private List<FileDamage> FindDamage()
    {
        var wasVoter = Remembered is { Commit: > 0 } known && known.Voters.Any(IsOwn);
        if (_contents[GroupFile].State == FileState.Missing && !_raft.HasData && !wasVoter)
        {
            return [];
        }

        List<FileDamage> damage = [.. _raft.Damage];
        if (GroupProblem() is { } problem)
        {
            damage.Add(new FileDamage(Path.Combine(_directory, GroupFile), problem));
        }

        if (Id is null)
        {
            damage.Add(new FileDamage(Path.Combine(_directory, DiskFile), _contents[DiskFile].Problem));
        }

        if (!_raft.HasLog && _raft.Damage.Count == 0)
        {
            damage.Add(FileDamage.Missing(StoredLog.DirectoryIn(_directory)));
        }

        return damage;
    }

    private string? GroupProblem() => _contents[GroupFile] switch
    {
        { IsReadable: false } content => content.Problem,
        _ when Origin.IsNone => "a recovery was interrupted",

        // A released file has no checksum. Another group would differ in both parts of its origin.
        { State: FileState.Released } when Remembered?.Origin is { } known && (known.Rank == Origin.Rank) != (known.Number == Origin.Number) => $"it differs from the file {VotersFile}",
        _ => null,
    };
}
