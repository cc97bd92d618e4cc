namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>Reads the files of a catalog without changing them, and decides which one a server uses.</summary>
internal sealed class StoredCatalog
{
    /// <summary>What an operator does if no copy can be read.</summary>
    public const string Remedy = "Stop the node, and restore a backup with 'chirps iggy restore --replace'. Without one, move the directory of the store away to start with an empty one";

    /// <exception cref="InvalidDataException">A newer version has written the store.</exception>
    public StoredCatalog(string directory)
    {
        FormatPath = Path.Combine(directory, CatalogFile.Name);
        Format = CatalogFile.Read(FormatPath, out var older);
        Copies = [.. CatalogLog.Folders.Select(folder => CatalogCopy.Read(Path.Combine(directory, folder)))];

        // Logs beside a catalog in the first format are left from an interrupted conversion. A second log of another store is left from a restore by version 0.4.
        var readable = Array.FindAll(Copies, copy => older is null && copy.State is not null);
        Source = readable.Where(copy => copy.State!.SinceMicroseconds == readable[0].State!.SinceMicroseconds).MaxBy(static copy => copy.Version);
        State = older ?? Source?.State;
    }

    public string FormatPath { get; }

    /// <summary>The state of <see cref="CatalogFile"/>.</summary>
    public FileState Format { get; }

    /// <summary>The logs, in the order of <see cref="CatalogLog.Folders"/>.</summary>
    public CatalogCopy[] Copies { get; }

    /// <summary>The newest readable log.</summary>
    public CatalogCopy? Source { get; }

    /// <summary>The catalog; <see langword="null"/> if there is none yet, or it is lost.</summary>
    public CatalogState? State { get; }

    /// <summary>Why the catalog is lost; <see langword="null"/> if it can be read, or the store is new.</summary>
    public string? Loss
    {
        get
        {
            var isNew = Format == FileState.Missing && Array.TrueForAll(Copies, static copy => copy.Damage is null);
            var problems = Copies.Select(static copy => $"{Path.GetFileName(copy.Path)}: {copy.Problem}");
            return State is not null || isNew ? null : $"no copy of the catalog can be read ({string.Join("; ", problems)})";
        }
    }

    /// <summary>Whether a log has the same content as <see cref="Source"/>.</summary>
    public bool IsCurrent(CatalogCopy copy) => Source is not null && (copy.Version, copy.State?.SinceMicroseconds) == (Source.Version, State!.SinceMicroseconds);

    /// <summary>Returns the damage that a start repairs. The second log is written last, and older versions and backups have none, so it may be behind or missing.</summary>
    public IEnumerable<FileFinding> FindRepairs()
    {
        if (Source is null)
        {
            yield break;
        }

        if (Format != FileState.Intact)
        {
            yield return new FileFinding(FormatPath, FileVerdict.Repairable, Format == FileState.Missing ? "it is missing" : "its content is wrong", "The server writes it again");
        }

        foreach (var copy in Copies.Where((copy, index) => !IsCurrent(copy) && (index == 0 || copy.Damage is not null)))
        {
            var repair = new FileFinding(copy.Path, FileVerdict.Repairable, copy.Problem, $"The server writes it again from {Source.Path}");
            yield return copy.Version > Source.Version ? repair with { Verdict = FileVerdict.Loss, AtStart = $"{repair.AtStart}, which lacks the last changes of channels or users" } : repair;
        }
    }
}
