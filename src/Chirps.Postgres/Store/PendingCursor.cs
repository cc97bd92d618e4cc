namespace Chirps.Postgres;

/// <summary>
/// Where the table <c>pending</c> can still get or have rows. An old snapshot keeps moved rows in its index, so a scan from the start would read them all.
/// Numbers commit out of order: each row has at least the number <see cref="Next"/>, or belongs to one of <see cref="Open"/>.
/// </summary>
/// <param name="Next">The lowest number of a transaction that had not written yet.</param>
/// <param name="Open">The transactions of the server that had written and not ended, each with its lowest possible number.</param>
internal sealed record PendingCursor(long Next, IReadOnlyDictionary<long, long> Open)
{
    /// <summary>A transaction with many savepoints has as many ids. With more than this, the cursor stays where it is.</summary>
    private const int OpenMax = 10_000;

    public static PendingCursor Start { get; } = new(0, new Dictionary<long, long>());

    /// <summary>Returns the cursor for the time after a scan with this one, once the rows that it has found are moved.</summary>
    public PendingCursor After(PendingScan scan)
    {
        if (scan.Running.Length + scan.Newer > OpenMax)
        {
            return this;
        }

        var open = scan.Running.Concat(Enumerable.Range(0, scan.Newer).Select(index => scan.FirstNewer + index));
        var next = scan.Issued is { } issued ? issued + 1 : Math.Max(Next, scan.Newest + 1);
        var isSetBack = next < Next;
        return new PendingCursor(next, open.ToDictionary(static id => id, id => isSetBack ? 0 : Open.GetValueOrDefault(id, Next)));
    }
}
