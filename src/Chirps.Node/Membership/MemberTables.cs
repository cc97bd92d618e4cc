using System.Collections.Concurrent;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>Keeps tables by member from growing in a mesh whose nodes get new names with every deployment.</summary>
internal static class MemberTables
{
    /// <summary>Removes the entries of nodes that membership has forgotten. Call it before adding an entry: that is rare, and the only way in which the table grows.</summary>
    /// <param name="table">The table.</param>
    /// <param name="view">The current members.</param>
    /// <param name="memberOf">Returns the node of a key.</param>
    public static void RemoveForgotten<TKey, TValue>(this ConcurrentDictionary<TKey, TValue> table, MembershipView view, Func<TKey, MemberId> memberOf)
        where TKey : notnull
    {
        foreach (var entry in table.Where(entry => !view.TryGet(memberOf(entry.Key), out _)))
        {
            table.TryRemove(entry);
        }
    }

    /// <inheritdoc cref="RemoveForgotten{TKey, TValue}" />
    public static void RemoveForgotten<TValue>(this ConcurrentDictionary<MemberId, TValue> table, MembershipView view) => table.RemoveForgotten(view, static member => member);
}
