namespace Chirps.Iggy.Embedded.Log;

/// <summary>The directory of one log. Tests replace it to simulate torn writes and full disks.</summary>
internal interface ILogDirectory
{
    /// <summary>Returns the names of the files, unsorted.</summary>
    IReadOnlyList<string> Files();

    /// <summary>Creates an empty file. Call <see cref="Sync"/> before relying on its name.</summary>
    /// <exception cref="IOException">The file exists, or the directory cannot be written.</exception>
    ILogFile Create(string name);

    /// <summary>Opens a file for reading and writing.</summary>
    /// <exception cref="FileNotFoundException">The file does not exist.</exception>
    ILogFile Open(string name);

    /// <summary>Deletes a file if it exists. Open handles can still read it.</summary>
    void Delete(string name);

    /// <summary>Renames a file, replacing any file with the new name.</summary>
    void Rename(string from, string to);

    /// <summary>Syncs the names of the files to stable storage.</summary>
    void Sync();
}
