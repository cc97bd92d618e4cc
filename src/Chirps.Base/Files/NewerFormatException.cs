namespace Chirps.Base;

/// <summary>Data is intact, but in a format that this version does not know. That is no damage, so nothing may repair, cut or move it.</summary>
/// <param name="path">The file.</param>
/// <param name="evidence">What shows the format.</param>
internal sealed class NewerFormatException(string path, string evidence) : IOException
{
    public override string Message => $"{path}: {Problem}. Nothing was changed. Start that version again.";

    private string Problem => $"a newer version of Chirps has written it, in a format that this version cannot read ({evidence})";

    /// <summary>Returns the same error with the place that its thrower did not know.</summary>
    public NewerFormatException In(string place) => new(place, evidence);

    public FileFinding ToFinding() => new(path, FileVerdict.Blocked, Problem, "This version changes nothing, and cannot use it. Start the newer version again");
}
