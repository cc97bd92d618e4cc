using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <summary>Splits lists of leases into pages, and keeps each list until its last page is read, so that all pages show the same moment. Thread-safe.</summary>
/// <param name="pageBytes">The size that a page exceeds by at most one row.</param>
/// <param name="time">Ends the lists that a client has abandoned.</param>
internal sealed class LeaseListings(int pageBytes, TimeProvider time)
{
    /// <summary>The number of lists that can be built at a time, and the number that can be kept.</summary>
    public const int CountMax = 4;

    /// <summary>A longer queue continues in the next row.</summary>
    private const int NodesPerRow = 100;

    /// <summary>JSON escapes a character with up to six bytes.</summary>
    private const int BytesPerCharacter = 6;

    private const int RowBytes = 64;

    private static readonly TimeSpan _keepTime = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly Dictionary<long, (LeaseRow[] Rows, long ReadAt)> _kept = [];

    /// <summary>Sorts a list in place, as version 1 of the protocol returns it.</summary>
    public static LeaseRow[] Sort(LeaseRow[] leases)
    {
        Array.Sort(leases, static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        return leases;
    }

    /// <summary>Returns the first page of a list; <see cref="DeclinedReply.Busy"/> if too many lists are being read.</summary>
    public Reply First(LeaseRow[] leases)
    {
        LeaseRow[] rows = [.. Sort(leases).SelectMany(Split)];
        var page = Page(rows, Random.Shared.NextInt64(1, long.MaxValue), 0);
        lock (_gate)
        {
            foreach (var (id, _) in _kept.Where(kept => time.GetElapsedTime(kept.Value.ReadAt) > _keepTime).ToArray())
            {
                _kept.Remove(id);
            }

            return page.Listing != 0 && _kept.Count == CountMax ? DeclinedReply.Busy : Keep(rows, page);
        }
    }

    /// <summary>Returns a later page; <see cref="DeclinedReply.Refused"/> if the list is no longer kept.</summary>
    public Reply Next(ListPageRequest request)
    {
        lock (_gate)
        {
            var isKept = _kept.Remove(request.Listing, out var kept);
            return isKept && (uint)request.Offset < kept.Rows.Length ? Keep(kept.Rows, Page(kept.Rows, request.Listing, request.Offset)) : DeclinedReply.Refused;
        }
    }

    private static IEnumerable<LeaseRow> Split(LeaseRow lease) => lease.Nodes.Count <= NodesPerRow ? [lease] : lease.Nodes.Chunk(NodesPerRow).Select(nodes => lease with { Nodes = nodes });

    private ListReply Page(LeaseRow[] rows, long listing, int offset)
    {
        var end = offset;
        for (var bytes = 0; end < rows.Length && bytes < pageBytes; end++)
        {
            bytes += RowBytes + (BytesPerCharacter * rows[end].Name.Length) + rows[end].Nodes.Sum(static node => node.Length + 3);
        }

        return new ListReply(rows[offset..end]) { Offset = offset, Listing = end < rows.Length ? listing : 0 };
    }

    private ListReply Keep(LeaseRow[] rows, ListReply page)
    {
        if (page.Listing != 0)
        {
            _kept[page.Listing] = (rows, time.GetTimestamp());
        }

        return page;
    }
}
