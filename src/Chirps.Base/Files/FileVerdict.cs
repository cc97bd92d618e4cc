namespace Chirps.Base;

/// <summary>What the state of a file means for the next start, from harmless to severe.</summary>
internal enum FileVerdict
{
    Intact,

    /// <summary>The node repairs the file from a copy or from the mesh, or does not need it.</summary>
    Repairable,

    /// <summary>The node continues, and reports that data is or may be lost.</summary>
    Loss,

    /// <summary>The node, or the part that uses the file, waits for the operator.</summary>
    Blocked,
}
