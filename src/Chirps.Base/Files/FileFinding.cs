namespace Chirps.Base;

/// <summary>The result of checking a file or folder, as <c>chirps data check</c> prints it.</summary>
/// <param name="Path">The file or folder.</param>
/// <param name="Verdict">What it means for the next start.</param>
/// <param name="Problem">What is wrong, such as "its checksum is wrong".</param>
/// <param name="AtStart">What a start does, what is lost, and the command that continues.</param>
internal sealed record FileFinding(string Path, FileVerdict Verdict, string Problem, string AtStart)
{
    public static FileFinding Intact(string path) => new(path, FileVerdict.Intact, "", "");
}
