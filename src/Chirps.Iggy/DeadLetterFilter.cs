namespace Chirps.Iggy.Durable;

/// <summary>Selects the waiting dead letters that meet all conditions. Without a condition, it selects all.</summary>
public sealed record DeadLetterFilter
{
    /// <summary>Selects by <see cref="DeadLetterReport.Id"/>. An empty list selects none.</summary>
    public IReadOnlyCollection<Guid>? Ids { get; init; }

    /// <summary>Selects by <see cref="DeadLetterReport.Reader"/>.</summary>
    public string? Reader { get; init; }

    /// <summary>Selects by <see cref="DeadLetterReport.Key"/>.</summary>
    public string? Key { get; init; }

    /// <summary>Selects those whose <see cref="DeadLetterReport.Error"/> contains this text, in any case.</summary>
    public string? Error { get; init; }

    /// <summary>Selects at most this many, the oldest first.</summary>
    public int? Limit { get; init; }

    /// <summary>The most dead letters that can be selected.</summary>
    internal int CountMax => Math.Min(Limit ?? int.MaxValue, Ids?.Count ?? int.MaxValue);

    internal bool Matches(DeadLetterReport letter)
        => (Ids is null || Ids.Contains(letter.Id))
            && (Reader is null || letter.Reader == Reader)
            && (Key is null || letter.Key == Key)
            && (Error is null || letter.Error?.Contains(Error, StringComparison.OrdinalIgnoreCase) == true);
}
