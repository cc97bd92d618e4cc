using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>Keeps the <see cref="MemberStanding"/> of this node. Thread-safe.</summary>
/// <remarks>A file marks a node that has not qualified. So one that has, or whose data is from an earlier version, keeps its duties through a restart.</remarks>
internal sealed class OwnStanding
{
    public const string FilePrefix = "new-";

    private readonly string _path;
    private readonly TimeSpan _qualifyAfter;
    private readonly TimeProvider _time;
    private readonly long _startedAt;
    private readonly CancellationToken? _applicationStarted;
    private volatile bool _isNew;
    private bool _hasFile;

    /// <summary>Reads the standing. Call it before the first generation is stored.</summary>
    /// <param name="options">The configuration.</param>
    /// <param name="self">This node.</param>
    /// <param name="beginsMesh">Whether the node has neither seeds nor a signer to join.</param>
    /// <param name="applicationStarted">Canceled when the application has started; <see langword="null"/> if the node is not part of one.</param>
    /// <param name="time">The clock.</param>
    public OwnStanding(MeshOptions options, MemberId self, bool beginsMesh, CancellationToken? applicationStarted, TimeProvider time)
    {
        var directory = options.Mesh.DataDirectory;
        (_path, _qualifyAfter, _applicationStarted) = (Path.Combine(directory, FilePrefix + self), options.Mesh.QualifyAfter, applicationStarted);
        (_time, _startedAt) = (time, time.GetTimestamp());
        Disk = MemberDisk.Detect(options.Mesh, directory);
        _hasFile = File.Exists(_path);
        var mayLast = Disk == DiskKind.Lasting || options.Backends.Iggy.DataDirectory.Length > 0;
        var isDeclared = beginsMesh || MemberDisk.Declared(options.Mesh) == DiskKind.Lasting;
        _isNew = mayLast && !isDeclared && (_hasFile || !File.Exists(NodeFile.Generation.PathOf(directory, self)));
    }

    /// <summary>Raised when <see cref="Qualify"/> changes <see cref="Current"/>.</summary>
    public event Action? Qualified;

    /// <summary>The disk of the data directory.</summary>
    public DiskKind Disk { get; }

    /// <summary>The start of a qualified node does not matter, so it is not announced.</summary>
    public MemberStanding Current => new(_isNew, !HasStarted && (_isNew || Disk != DiskKind.Lasting));

    private bool HasStarted => _applicationStarted is not { IsCancellationRequested: false };

    /// <summary>Ends the wait, because the configuration says that this node stays: it is a seed or a named voter.</summary>
    public void Qualify()
    {
        if (Interlocked.Exchange(ref _isNew, false))
        {
            Qualified?.Invoke();
        }
    }

    /// <summary>Qualifies the node when its time has passed, and brings the file up to date. One call at a time.</summary>
    public void Update()
    {
        if (HasStarted && _time.GetElapsedTime(_startedAt) >= _qualifyAfter)
        {
            Qualify();
        }

        try
        {
            var isNew = _isNew;
            if (isNew && !_hasFile)
            {
                AtomicFile.Write(_path, "", AtomicFile.OwnerOnly);
            }
            else if (!isNew && _hasFile)
            {
                FileSystem.Delete(_path);
            }

            _hasFile = isNew;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The next call tries again.
        }
    }
}
