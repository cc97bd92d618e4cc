namespace Chirps.Postgres;

/// <summary>The numbers of the oldest and the newest committed message that is not in its channel yet; both 0 if there is none.</summary>
internal readonly record struct PendingRange(long Oldest, long Newest);
