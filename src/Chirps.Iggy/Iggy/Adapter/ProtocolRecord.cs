namespace Chirps.Iggy.Adapter;

/// <summary>
/// Remembers which protocol a configured server used while it had the mesh's stream. A new version of Iggy that cannot read the old files starts without the stream, and deletes
/// the old files when the stream is created again.
/// </summary>
/// <param name="path">The file that stores it across restarts.</param>
/// <param name="server">The address of the server. Each server has its own entry.</param>
internal sealed class ProtocolRecord(string path, string server)
{
    private string? _written;

    /// <summary>Records that the server has the stream.</summary>
    /// <exception cref="IOException">The file could not be written.</exception>
    public void Found(string protocol)
    {
        var text = $"{server}\n{protocol}";
        if (_written != text)
        {
            _written = null;
            CheckedFile.Write(path, text);
            _written = text;
        }
    }

    /// <summary>Returns the protocol that the server used when it last had the stream, if it differs from the current one.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public string? FormerProtocol(string protocol)
    {
        var file = CheckedFile.Load(path, IsReleased);
        if (file.IsDamaged)
        {
            // Creating the stream can delete the files of another version, so an operator decides.
            return $"an unknown protocol ({path} is damaged)";
        }

        return file.Text.Split('\n') is [var known, var former] && known == server && former != protocol ? former : null;
    }

    /// <summary>Deletes the entry, after an operator has confirmed that the stream may be created.</summary>
    public void Forget()
    {
        _written = null;
        FileSystem.Delete(path);
    }

    /// <summary>Checks the file if it exists.</summary>
    public static IEnumerable<FileFinding> Check(string path)
    {
        const string AtStart = "The node writes it again if the server has the stream. Otherwise it waits for 'chirps channels --accept-server'";
        return File.Exists(path) ? [CheckedFile.Read(path, IsReleased).ToFinding(path, FileVerdict.Repairable, AtStart)] : [];
    }

    private static bool IsReleased(string text) => text.Split('\n') is [var address, [_, ..]] && address.Contains(':');
}
