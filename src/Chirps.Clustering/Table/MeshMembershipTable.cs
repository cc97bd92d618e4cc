using System.Globalization;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Clustering;

/// <summary>Orleans' membership table on a <see cref="TableStore"/>. The version of the stored value ensures that a change applies to the table that was read, as Orleans requires.</summary>
/// <remarks>
/// Orleans retries a failed update of the silo's status for minutes, also while the silo stops. So a stopping silo without voters gets the last known table, and its change is confirmed without being
/// stored. That table is marked as outdated, so that Orleans drops the change and tells no other silo. One that got it under a version that it has already, or that the store gives to
/// another change, would take it without telling its stream providers and reminders.
/// </remarks>
internal sealed partial class MeshMembershipTable(TableStore store, Lazy<MeshNode> node, string clusterId, SiloAddress silo, IFatalErrorHandler fatal, TimeProvider time, ILogger logger)
    : IMembershipTable
{
    /// <summary>Exceeds the versions that a silo can know from other silos without having read them.</summary>
    private const int VersionGap = 1000;

    /// <summary>Below every stored version, also after one change. Orleans reserves 0.</summary>
    private const int OutdatedVersion = -2;

    private readonly Lock _gate = new();
    private MembershipTableData _latest = new(VersionOf(0));
    private volatile bool _hasRow;
    private int _isEnding;

    private SiloProcess Self => new(node.Value.Membership.Self.Id, node.Value.Membership.Self.Generation);

    private MembershipTableData Latest
    {
        get
        {
            lock (_gate)
            {
                return _latest;
            }
        }
    }

    public Task InitializeMembershipTable(bool tryInitTableVersion) => ReadAsync();

    public async Task DeleteMembershipTableEntries(string clusterId)
    {
        _hasRow &= !IsOwn(clusterId);
        await store.DeleteAsync(clusterId).ConfigureAwait(false);
    }

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => ChangeAsync(table =>
    {
        var kept = table.Members.Where(row => row.Item1.Status != SiloStatus.Dead || TableStore.UpdatedAt(row.Item1) >= beforeDate.UtcDateTime).ToList();
        return kept.Count < table.Members.Count ? new MembershipTableData(kept, table.Version) : null;
    });

    public async Task<MembershipTableData> ReadAll()
    {
        try
        {
            return await ReadAndMarkLostAsync().ConfigureAwait(false);
        }
        catch (OrleansException) when (store.IsStopping)
        {
            return new MembershipTableData([.. Latest.Members], VersionOf(OutdatedVersion));
        }
    }

    public async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        var table = await ReadAll().ConfigureAwait(false);
        return new MembershipTableData([.. table.Members.Where(row => row.Item1.SiloAddress.Equals(key))], table.Version);
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => ReplaceRowAsync(entry, null, tableVersion);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) => ReplaceRowAsync(entry, etag, tableVersion);

    /// <summary>Updates the time of a silo's last heartbeat. Keeps the table version, so that it does not conflict with changes of the membership.</summary>
    public Task UpdateIAmAlive(MembershipEntry entry) => ChangeAsync(table =>
    {
        if (Find(table, entry.SiloAddress) is not { } row)
        {
            return null;
        }

        row.Item1.IAmAliveTime = entry.IAmAliveTime;
        return table;
    });

    /// <summary>Raises the version above all that this silo may know. A recovered group can have an earlier table, and Orleans ignores a table with a lower version.</summary>
    /// <remarks>Like every other call, it ends the silo if its row is gone.</remarks>
    public async Task RaiseVersionAsync()
    {
        var known = Latest.Version.Version;
        await ChangeAsync(table => new MembershipTableData([.. table.Members], VersionOf(Math.Max(known, table.Version.Version) + VersionGap))).ConfigureAwait(false);
    }

    private static TableVersion VersionOf(int version) => new(version, version.ToString(CultureInfo.InvariantCulture));

    private static Tuple<MembershipEntry, string>? Find(MembershipTableData table, SiloAddress silo) => table.Members.FirstOrDefault(row => row.Item1.SiloAddress.Equals(silo));

    private bool IsOwn(string cluster) => cluster == clusterId;

    private async Task<MembershipTableData> ReadAndMarkLostAsync()
    {
        while (true)
        {
            var (table, version) = await ReadAsync().ConfigureAwait(false);
            var hasMarked = MarkLost(table);

            // A silo that is not in the table yet stores these changes when it adds its row. A separate write would conflict with other starting silos, which then back off for seconds.
            if (!hasMarked || Find(table, silo) is null)
            {
                return table;
            }

            // Orleans ignores a changed table if its version is the same.
            table = new MembershipTableData([.. table.Members], VersionOf(table.Version.Version + 1));
            if (await TryWriteAsync(table, version).ConfigureAwait(false))
            {
                return table;
            }
        }
    }

    private async Task<bool> ReplaceRowAsync(MembershipEntry entry, string? etag, TableVersion version)
    {
        try
        {
            return await ChangeAsync(table => WithRow(table, entry, etag, version)).ConfigureAwait(false);
        }
        catch (OrleansException) when (store.IsStopping && entry.SiloAddress.Equals(silo) && entry.Status.IsTerminating())
        {
            // The caller has read the stored table, and would announce the next version. It reads again.
            if (version.VersionEtag != VersionOf(OutdatedVersion).VersionEtag)
            {
                return false;
            }

            LogNotRecorded(entry.Status);
            return true;
        }
    }

    /// <returns>The changed table; <see langword="null"/> if the table or the row is not the one that the caller has read.</returns>
    private MembershipTableData? WithRow(MembershipTableData table, MembershipEntry entry, string? etag, TableVersion version)
    {
        var old = Find(table, entry.SiloAddress);
        if (table.Version.VersionEtag != version.VersionEtag || old?.Item2 != etag)
        {
            return null;
        }

        MarkLost(table);

        // Each silo adds its own row, so a new row belongs to this process. Later changes can come from other silos and keep the process.
        var process = old is null ? Self : SiloProcess.Parse(old.Item2) ?? default;
        return new MembershipTableData([.. table.Members.Where(row => row != old), Tuple.Create(entry, process.ToEtag(version.Version))], VersionOf(version.Version));
    }

    private bool MarkLost(MembershipTableData table) => LostSilos.Mark(table, node.Value.Membership, time.GetUtcNow());

    /// <param name="change">Returns the new table; <see langword="null"/> to change nothing.</param>
    /// <returns>Whether the table was changed.</returns>
    private async Task<bool> ChangeAsync(Func<MembershipTableData, MembershipTableData?> change)
    {
        while (true)
        {
            var (table, version) = await ReadAsync().ConfigureAwait(false);
            if (change(table) is not { } next)
            {
                return false;
            }

            if (await TryWriteAsync(next, version).ConfigureAwait(false))
            {
                return true;
            }
        }
    }

    private async Task<bool> TryWriteAsync(MembershipTableData table, long version)
    {
        var isWritten = await store.TryWriteAsync(clusterId, table, version).ConfigureAwait(false);
        if (isWritten)
        {
            Remember(table);
        }

        return isWritten;
    }

    private async Task<(MembershipTableData Table, long Version)> ReadAsync()
    {
        var hadRow = _hasRow;
        var (table, version) = await store.ReadAsync(clusterId).ConfigureAwait(false);
        if (hadRow && Find(table, silo) is null)
        {
            throw End();
        }

        Remember(table);
        return (table, version);
    }

    private void Remember(MembershipTableData table)
    {
        var hasRow = Find(table, silo) is not null;
        lock (_gate)
        {
            _hasRow |= hasRow;
            if (table.Version.Version >= _latest.Version.Version)
            {
                _latest = table;
            }
        }
    }

    /// <summary>Ends the process, as Orleans does with a silo that was declared dead: the other silos do not know this one, and would activate its grains a second time.</summary>
    private OrleansException End()
    {
        var lost = new OrleansException($"Silo {silo} is no longer in the membership table of cluster {clusterId}.");
        if (!store.IsStopping && Interlocked.Exchange(ref _isEnding, 1) == 0)
        {
            LogRowLost(silo.ToString(), clusterId);
            fatal.OnFatalException(this, lost.Message, lost);
        }

        return lost;
    }

    [LoggerMessage(4162, LogLevel.Critical, "Silo {Silo} is no longer in the membership table of cluster {Cluster}. It ends, so that no grain is active twice")]
    private partial void LogRowLost(string silo, string cluster);

    [LoggerMessage(4163, LogLevel.Warning, "The status {Status} of this silo was not stored, because the membership table is not available. The silo stops anyway")]
    private partial void LogNotRecorded(SiloStatus status);
}
