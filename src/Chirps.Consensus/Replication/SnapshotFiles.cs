using System.Buffers.Binary;
using Chirps.Consensus.Storage;

namespace Chirps.Consensus.Replication;

/// <summary>The snapshot files of one group. <see cref="SnapshotFile"/> has their format.</summary>
internal sealed class SnapshotFiles<TState>
    where TState : class, IReplicatedState<TState>, new()
{
    private const string Extension = SnapshotFile.Extension;
    private const string Unfinished = ".part";

    private readonly string _directory;

    /// <summary>Creates the directory if it does not exist, and removes incomplete snapshots of this replica. Partly received ones remain, so that their transfer can continue.</summary>
    public SnapshotFiles(string directory)
    {
        _directory = directory;
        DiskSync.MakeDirectory(directory);
        foreach (var path in Directory.EnumerateFiles(directory, $"*{Extension}{Unfinished}").Where(path => SnapshotFile.IndexOf(Path.GetFileNameWithoutExtension(path)) > 0))
        {
            FileSystem.Delete(path);
        }
    }

    /// <summary>Writes a state. It is on stable storage when this returns.</summary>
    /// <exception cref="StateException">The state threw.</exception>
    public void Write(ulong index, TState state)
    {
        var temporary = PathOf(index) + Unfinished;
        using (var stream = FileSystem.OpenStream(temporary, FileMode.Create))
        {
            var file = new BufferedStream(stream); // not disposed, which would repeat a failed write
            var crc = WriteContent(file, index, state);
            Span<byte> checksum = stackalloc byte[SnapshotFile.ChecksumBytes];
            BinaryPrimitives.WriteUInt32LittleEndian(checksum, crc);
            file.Write(checksum);
            file.Flush();
            stream.File.Sync();
        }

        Publish(temporary, index);
    }

    /// <summary>Reads a state.</summary>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    /// <exception cref="StateException">The state threw.</exception>
    public TState Read(ulong index) => ReadFile(PathOf(index), index) ?? throw new InvalidDataException($"{PathOf(index)} is damaged or missing. {FileDamage.Advice}.");

    /// <summary>Opens a snapshot for sending. It stays readable even if the file is removed in the meantime.</summary>
    public (Guid Id, FileStream Content) Open(ulong index)
    {
        var content = new FileStream(PathOf(index), FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
        var id = new byte[SnapshotFile.IdBytes];
        content.ReadExactly(id);
        return (new Guid(id), content);
    }

    /// <summary>Opens the file that receives a peer's snapshot. It contains the bytes of an earlier attempt with the same id.</summary>
    public DataFileStream Receive(Guid id)
    {
        var path = PathOf(id);
        foreach (var other in Directory.EnumerateFiles(_directory, $"receiving-*{Unfinished}").Where(other => other != path))
        {
            FileSystem.Delete(other);
        }

        var file = FileSystem.OpenStream(path, FileMode.OpenOrCreate);
        file.Seek(0, SeekOrigin.End);
        return file;
    }

    /// <summary>Reads a received snapshot and keeps it under its index if it is valid.</summary>
    /// <returns>The state; <see langword="null"/> if the snapshot is damaged. Its file is then removed.</returns>
    /// <exception cref="StateException">The state threw.</exception>
    public TState? Keep(Guid id, ulong index)
    {
        var path = PathOf(id);
        var state = ReadFile(path, index);
        if (state is null)
        {
            FileSystem.Delete(path);
            return null;
        }

        Publish(path, index);
        return state;
    }

    /// <summary>Removes all snapshots before an index. Other files remain.</summary>
    public void RemoveAllBut(ulong index)
    {
        foreach (var path in Directory.EnumerateFiles(_directory, $"*{Extension}"))
        {
            var found = SnapshotFile.IndexOf(path);
            if (found > 0 && found < index)
            {
                FileSystem.Delete(path);
            }
        }
    }

    /// <returns>The checksum of what was written.</returns>
    private static uint WriteContent(BufferedStream file, ulong index, TState state)
    {
        var id = Guid.NewGuid().ToByteArray();
        file.Write(id);
        var crc = Crc32C.Of(id);
        var isInFile = false; // stays set if the disk throws
        try
        {
            state.Write(part =>
            {
                isInFile = true;
                file.Write(part.Span);
                isInFile = false;
                crc = Crc32C.Of(part.Span, crc);
            });
            return crc;
        }
        catch (Exception exception) when (!isInFile || exception is not IOException)
        {
            throw new StateException(nameof(state.Write), index, exception);
        }
    }

    private static TState? ReadFile(string path, ulong index) => SnapshotFile.Read(path, out var state) is null ? StateException.Wrap(nameof(TState.Read), index, state, TState.Read) : null;

    private void Publish(string path, ulong index)
    {
        using (var file = FileSystem.Open(path, FileMode.Open))
        {
            file.SyncOrTruncate(0);
        }

        FileSystem.Move(path, PathOf(index), overwrite: true);
        DiskSync.Directory(_directory);
    }

    private string PathOf(ulong index) => SnapshotFile.PathOf(_directory, index);

    private string PathOf(Guid id) => Path.Combine(_directory, $"receiving-{id:N}{Unfinished}");
}
