using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>The directory for data that must survive a restart.</summary>
internal static class DataDirectory
{
    private const string Key = "Chirps:Mesh:DataDirectory";

    /// <summary>The least that a start writes: name, generation, certificates, the first files of the durable server.</summary>
    private const int BytesNeeded = 64 * 1024;

    /// <summary>Creates the directory and writes to it, so that a problem is found before anything runs.</summary>
    /// <returns><see langword="false"/> if the disk is full but nodes have run here before: they can run again, and serve what is stored.</returns>
    /// <exception cref="MeshConfigurationException">The directory cannot be written.</exception>
    public static bool Check(string path)
    {
        var full = Path.GetFullPath(path);
        try
        {
            DiskSync.MakeDirectory(full);
            DiskSpace.Probe(full, BytesNeeded);
            return true;
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception) && NodeIdentity.IsKnown(full))
        {
            return false;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new MeshConfigurationException(Key, $"{full} cannot be written: {exception.Message.Split(" : '")[0]}", exception);
        }
    }

    /// <summary>Returns whether the disk has as much space as a start needs. True if that is unknown, because the next write reports the problem.</summary>
    public static bool HasRoom(string path) => FreeBytes(path) is not { } free || free >= BytesNeeded;

    /// <summary>Returns the space left on the disk; <see langword="null"/> if that is unknown.</summary>
    public static long? FreeBytes(string path) => DiskSpace.FreeBytes(path);

    /// <summary>Returns the folder in which a node keeps one kind of its data, such as <c>outbox/node-1</c>.</summary>
    public static string FolderOf(string path, string kind, MemberId node)
    {
        var folder = Path.Combine(path, kind, node.ToString());

        // Windows 11 allows most of these names, so the folder may exist. No name of a node starts with an underscore.
        return OperatingSystem.IsWindows() && FileNames.IsWindowsDevice(node.ToString()) && !Directory.Exists(folder) ? Path.Combine(path, kind, $"_{node}") : folder;
    }
}
