using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>
/// An exclusive claim to a node's name in its data directory: no second process on this machine can run with the same name and
/// directory. The operating system releases the claim when the process ends, however it ends.
/// </summary>
internal sealed class NodeClaim : IDisposable
{
    /// <summary>How many processes without a configured name may share a data directory.</summary>
    private const int GeneratedNamesMax = 64;

    private readonly FileStream _lock;

    private NodeClaim(MemberId self, FileStream held)
    {
        Self = self;
        _lock = held;
    }

    /// <summary>The claimed name.</summary>
    public MemberId Self { get; }

    /// <summary>Claims a configured name.</summary>
    /// <exception cref="MeshConfigurationException">Another process has claimed it, or its files are those of another name.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public static NodeClaim Take(string directory, MemberId self)
    {
        var held = TryHold(Path.Combine(directory, $"lock-{self}")) ?? throw new MeshConfigurationException(
            "Chirps:Mesh:NodeId",
            $"another process runs node '{self}' with the data directory {Path.GetFullPath(directory)}; give each node its own name, or its own Chirps:Mesh:DataDirectory");

        // Where file names ignore case or a final dot, two names lead to the same files. The lock file says whose they are.
        var (owner, name) = (TextIn(held), self.ToString());
        if (owner != name && owner.TrimEnd('.').Equals(name.TrimEnd('.'), StringComparison.OrdinalIgnoreCase))
        {
            held.Dispose();
            throw new MeshConfigurationException(
                "Chirps:Mesh:NodeId",
                $"node '{self}' would use the files of node '{owner}', because {Path.GetFullPath(directory)} does not distinguish their names; "
                    + "choose another name, or another Chirps:Mesh:DataDirectory");
        }

        if (owner.Length == 0)
        {
            TryWriteOwner(held, name);
        }

        return new NodeClaim(self, held);
    }

    /// <summary>Claims the first free generated name of the directory. A name is generated once, and then kept.</summary>
    /// <exception cref="MeshConfigurationException">All are claimed.</exception>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public static NodeClaim TakeGenerated(string directory)
    {
        for (var number = 1; number <= GeneratedNamesMax; number++)
        {
            if (TryHold(Path.Combine(directory, number == 1 ? "node-id" : $"node-id-{number}")) is { } held)
            {
                return new NodeClaim(NameIn(held), held);
            }
        }

        throw new MeshConfigurationException("Chirps:Mesh:NodeId", $"{GeneratedNamesMax} processes without a configured name already use the data directory {Path.GetFullPath(directory)}");
    }

    /// <inheritdoc />
    public void Dispose() => _lock.Dispose();

    private static FileStream? TryHold(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        return LockFile.TryOpen(path, AtomicFile.OwnerOnly);
    }

    private static void TryWriteOwner(FileStream file, string name)
    {
        try
        {
            // Not through the stream's buffer, which would try again when the claim is disposed.
            RandomAccess.Write(file.SafeFileHandle, Encoding.UTF8.GetBytes(name), fileOffset: 0);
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

    private static MemberId NameIn(FileStream file)
    {
        if (MemberId.TryParse(TextIn(file), out var kept))
        {
            return kept;
        }

        var name = "node-" + RandomNumberGenerator.GetHexString(12, lowercase: true);
        file.SetLength(0);
        file.Write(Encoding.UTF8.GetBytes(name));
        file.Flush();
        DiskSync.FileOrTruncate(file.SafeFileHandle, 0);
        return MemberId.Parse(name);
    }
}
