using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded;

/// <summary>The data directory of a server. Tests replace it to make writes fail. Paths are relative to it.</summary>
internal interface IServerDisk
{
    /// <summary>Opens a directory, creating it if necessary.</summary>
    /// <exception cref="DiskFullException">The directory does not exist, and the disk is full.</exception>
    ILogDirectory Open(string path);

    bool Exists(string path);

    /// <summary>Returns the names of the subdirectories; none if the directory does not exist.</summary>
    string[] DirectoriesIn(string path);

    /// <summary>Deletes a directory with its content. The directory is marked first, so that an interrupted removal can be recognized and completed.</summary>
    void Remove(string path);

    /// <summary>Completes an interrupted removal.</summary>
    /// <returns><see langword="false"/>, without any change, if the directory is not marked as removed.</returns>
    bool FinishRemoval(string path);

    /// <summary>Moves a directory with its content into another one, which is created if necessary.</summary>
    /// <returns>The new path. The name gets a number if it is taken.</returns>
    string Move(string path, string into);
}
