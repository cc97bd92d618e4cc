namespace Chirps.Node;

/// <summary>The folder <c>run</c> in the working directory, which holds data and keys by default. On a developer's machine, it is inside a project.</summary>
/// <remarks><c>eng/RunFolder.props</c> hides it from the build and from <c>dotnet watch</c>.</remarks>
internal static class RunFolder
{
    private const string Name = "run";

    /// <summary>Makes git ignore the folder, if a path leads into it. Any other directory is the user's choice, and may hold files that belong into the repository.</summary>
    /// <param name="path">A file or directory that is about to be written, as it was configured.</param>
    /// <param name="workingDirectory">Where a relative path starts.</param>
    public static void HideFromGit(string path, string workingDirectory = ".")
    {
        if (path.Split('/', Path.DirectorySeparatorChar) is not ([Name, ..] or [".", Name, ..]))
        {
            return;
        }

        try
        {
            var folder = Directory.CreateDirectory(Path.Combine(workingDirectory, Name));
            var file = Path.Combine(folder.FullName, ".gitignore");
            if (!File.Exists(file) && !folder.EnumerateFiles("*.cs", SearchOption.AllDirectories).Any())
            {
                File.WriteAllText(file, "# Data and private keys of Chirps.\n*\n");
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Nothing depends on this file. The caller's own write reports a folder that cannot be written.
        }
    }
}
