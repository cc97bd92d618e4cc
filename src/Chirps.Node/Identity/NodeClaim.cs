using System.Text;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>
/// An exclusive claim to a node's name in its data directory: no second process on this machine can run with the same name and
/// directory. The operating system releases the claim when the process ends, however it ends.
/// </summary>
internal sealed class NodeClaim : IDisposable
{
    public const string Prefix = "lock-";

    /// <summary>How many processes without a configured name may share a data directory.</summary>
    private const int GeneratedNamesMax = 64;

    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(100);

    private readonly LockFile.Held _lock;

    private NodeClaim(MemberId self, LockFile.Held held)
    {
        Self = self;
        _lock = held;
        Identity = new FileIdentity(held.Name);
        Place = held.Error == 0 && FilePlace.Of(held.Name) is { } file ? $"{self}/{file}" : null;
    }

    /// <summary>The claimed name.</summary>
    public MemberId Self { get; }

    /// <inheritdoc cref="INodeContext.Place" />
    public string? Place { get; }

    /// <summary>The locked file.</summary>
    public FileIdentity Identity { get; }

    /// <summary>Returns the lock file of a configured name.</summary>
    public static string PathOf(string directory, MemberId node) => Path.Combine(directory, Prefix + node);

    /// <summary>Claims a configured name.</summary>
    /// <exception cref="MeshConfigurationException">Another process has claimed it, or its files are those of another name or of a newer version.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public static NodeClaim Take(string directory, MemberId self)
    {
        RefuseNewerData(directory, self);
        var held = TryHold(PathOf(directory, self)) ?? TryHoldLater(PathOf(directory, self)) ?? throw new MeshConfigurationException(
            "Chirps:Mesh:NodeId",
            $"another process runs node '{self}' with the data directory {Path.GetFullPath(directory)}, or another host in this process does; "
                + "give each node its own name, or its own Chirps:Mesh:DataDirectory");

        // Where file names ignore case or a final dot, two names lead to the same files. The lock file says whose they are. Elsewhere, another spelling is a wrong bit.
        var (owner, name) = (TextIn(held), self.ToString());
        if (owner != name && owner.TrimEnd('.').Equals(name.TrimEnd('.'), StringComparison.OrdinalIgnoreCase) && File.Exists(Path.Combine(directory, Prefix + owner)))
        {
            held.Dispose();
            throw new MeshConfigurationException(
                "Chirps:Mesh:NodeId",
                $"node '{self}' would use the files of node '{owner}', because {Path.GetFullPath(directory)} does not distinguish their names; "
                    + "choose another name, or another Chirps:Mesh:DataDirectory");
        }

        if (owner != name)
        {
            TryWriteOwner(held, name);
        }

        return new NodeClaim(self, held);
    }

    /// <summary>Claims the first free generated name of the directory. A name is generated once, and then kept.</summary>
    /// <exception cref="MeshConfigurationException">All are claimed.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public static NodeClaim TakeGenerated(string directory, ILogger logger)
    {
        for (var number = 1; number <= GeneratedNamesMax; number++)
        {
            var path = Path.Combine(directory, number == 1 ? GeneratedName.FirstFile : $"{GeneratedName.FirstFile}-{number}");
            var existed = File.Exists(path);
            if (TryHold(path) is not { } held)
            {
                continue;
            }

            try
            {
                var name = NameIn(held, existed, logger);
                RefuseNewerData(directory, name);
                return new NodeClaim(name, held);
            }
            catch
            {
                held.Dispose();
                throw;
            }
        }

        throw new MeshConfigurationException("Chirps:Mesh:NodeId", $"{GeneratedNamesMax} processes without a configured name already use the data directory {Path.GetFullPath(directory)}");
    }

    /// <inheritdoc cref="LockFile.Held.WarnIfUnreliable" />
    public void WarnIfUnreliable(ILogger logger) => _lock.WarnIfUnreliable(logger);

    /// <inheritdoc />
    public void Dispose() => _lock.Dispose();

    private static void RefuseNewerData(string directory, MemberId node)
    {
        if (FormatMark.Find(directory, node) is { } newer)
        {
            throw new MeshConfigurationException("Chirps:Mesh:DataDirectory", newer.Message.TrimEnd('.'), newer);
        }
    }

    private static LockFile.Held? TryHold(string path)
    {
        DiskSync.MakeDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        return LockFile.TryOpen(path, AtomicFile.OwnerOnly);
    }

    /// <summary>A process that checks whether this node runs holds the lock for a moment.</summary>
    private static LockFile.Held? TryHoldLater(string path)
    {
        Thread.Sleep(_retryPause);
        return TryHold(path);
    }

    private static void TryWriteOwner(FileStream file, string name)
    {
        try
        {
            Overwrite(file, name);
        }
        catch (IOException)
        {
            // A node must start on a full disk. The next start writes the name.
        }
    }

    private static string TextIn(FileStream file)
    {
        var text = new byte[MemberId.LengthMax];
        var length = file.ReadAtLeast(text, text.Length, throwOnEndOfStream: false);
        return Encoding.UTF8.GetString(text.AsSpan(0, length)).Trim();
    }

    private static MemberId NameIn(FileStream file, bool existed, ILogger logger)
    {
        var text = TextIn(file);
        var (kept, finding) = GeneratedName.Resolve(file.Name, existed || text.Length > 0 ? text : null);
        DamagedFile.Report(logger, finding);
        var name = kept ?? GeneratedName.Create();
        if (name.ToString() != text)
        {
            Overwrite(file, name.ToString());
            DiskSync.FileOrTruncate(file.SafeFileHandle, 0);
            DiskSync.Name(file.Name);
        }

        return name;
    }

    /// <summary>In place, because a rename would end the lock. Not through the stream's buffer, which would try again when the claim is disposed.</summary>
    private static void Overwrite(FileStream file, string name)
    {
        var bytes = Encoding.UTF8.GetBytes(name);
        RandomAccess.Write(file.SafeFileHandle, bytes, fileOffset: 0);
        RandomAccess.SetLength(file.SafeFileHandle, bytes.Length);
    }
}
