namespace Chirps.Base;

/// <summary>The result of reading a <see cref="CheckedFile"/>.</summary>
/// <param name="State">What was found.</param>
/// <param name="Text">The content; empty unless it is readable.</param>
/// <param name="Problem">Why it is not readable, such as "its checksum is wrong"; otherwise empty.</param>
internal sealed record FileContent(FileState State, string Text, string Problem)
{
    /// <summary>A file without bytes. It counts as damaged, because any file can be cut to that.</summary>
    public static FileContent Empty { get; } = Damaged("it is empty");

    public bool IsReadable => State is FileState.Intact or FileState.Released;

    public bool IsDamaged => State == FileState.Damaged;

    public static FileContent Damaged(string problem) => new(FileState.Damaged, "", problem);

    /// <summary>Returns the finding of a check. The verdict and the action apply if the file is damaged or missing.</summary>
    public FileFinding ToFinding(string path, FileVerdict verdict, string atStart) => State switch
    {
        FileState.Intact => FileFinding.Intact(path),
        FileState.Released => new FileFinding(path, FileVerdict.Intact, "an older version wrote it without a checksum", "The node adds the checksum"),
        _ => new FileFinding(path, verdict, Problem, atStart),
    };
}
