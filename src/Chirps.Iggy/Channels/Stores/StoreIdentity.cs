using System.Globalization;
using System.Security.Cryptography;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Stores;

/// <summary>
/// Tells one store from another, whatever its address is. It is a name that the first node records in the broadcast channel, so a move and a backup keep it, and an empty disk or another
/// cluster name does not.
/// </summary>
/// <param name="Names">Its names, in order. Several if nodes have named it at the same moment; none if they may not record readers.</param>
/// <param name="Merged">The names of the stores whose messages were copied into it.</param>
/// <param name="Host">The node that hosted it when it was read; the default value for a configured store.</param>
internal sealed record StoreIdentity(IReadOnlyList<string> Names, IReadOnlyList<string> Merged, MemberId Host)
{
    private const string NamePrefix = "chirps.store/";
    private const string MergedPrefix = "chirps.merged/";

    /// <summary>The name that operators see.</summary>
    public string? Name => Names.Count > 0 ? Names[0] : null;

    /// <summary>Returns the identity according to the readers of the broadcast channel.</summary>
    public static StoreIdentity Of(IReadOnlyList<ReaderRecord> records, MemberId host = default) => new(NamesIn(records, NamePrefix), NamesIn(records, MergedPrefix), host);

    /// <summary>Returns the record that gives a store a new name. The name begins with the time, so that operators can tell which store is older.</summary>
    public static string NewRecord(DateTimeOffset now)
        => string.Create(CultureInfo.InvariantCulture, $"{NamePrefix}{now.UtcDateTime:yyyyMMdd'T'HHmmss'Z'}-{RandomNumberGenerator.GetHexString(6, lowercase: true)}");

    /// <summary>Whether both are the same store. Without a name, only the host can tell.</summary>
    public bool Is(StoreIdentity other) => Name is null || other.Name is null ? Host == other.Host : Names.Contains(other.Name);

    /// <summary>Whether this store has the messages of another one.</summary>
    public bool Includes(StoreIdentity other) => Is(other) || other.Names.Any(Merged.Contains);

    /// <summary>Records in a target that it has the messages of this store. Its broadcast channel must exist.</summary>
    /// <exception cref="StoreException">The target cannot be reached.</exception>
    public async Task MergeIntoAsync(IChannelStore target, CancellationToken cancellationToken)
    {
        foreach (var name in Names.Concat(Merged))
        {
            await target.TryRegisterAsync(DurableChannels.Broadcast, ReaderKind.Unlisted, MergedPrefix + name, cancellationToken).ConfigureAwait(false);
        }
    }

    private static string[] NamesIn(IReadOnlyList<ReaderRecord> records, string prefix) =>
    [
        .. records.Where(record => record.Kind == ReaderKind.Unlisted && record.Name.StartsWith(prefix, StringComparison.Ordinal))
            .Select(record => record.Name[prefix.Length..]).Order(StringComparer.Ordinal),
    ];
}
