using Chirps.Engine.Membership;

namespace Chirps.Engine.State;

/// <summary>The key-values of one node at one instant, as this node holds them. Immutable and thread-safe.</summary>
/// <param name="Owner">The node that writes them.</param>
/// <param name="Generation">The generation of its process.</param>
/// <param name="MaxVersion">Everything that the owner wrote up to this version is included.</param>
/// <param name="LastGcVersion">Deletions up to this version are no longer recorded.</param>
/// <param name="Entries">The visible keys in the order they were written, without deleted ones.</param>
public sealed record NodeStateView(MemberId Owner, Generation Generation, ulong MaxVersion, ulong LastGcVersion, IReadOnlyList<StateEntry> Entries)
{
    /// <summary>Whether all of it comes from the owner, directly or proven by its signature. False for unproven key-values that other members relayed because the owner could not be asked.</summary>
    public bool IsOwnWord { get; init; } = true;

    /// <summary>Finds a key.</summary>
    /// <param name="key">The key.</param>
    /// <returns>The entry, or <see langword="null"/> when the owner has no such key.</returns>
    public StateEntry? Find(string key)
    {
        // By index, because an enumerator would be allocated for each member that a caller searches.
        for (var index = 0; index < Entries.Count; index++)
        {
            var entry = Entries[index];
            if (string.Equals(entry.Key, key, StringComparison.Ordinal))
            {
                return entry;
            }
        }

        return null;
    }
}
