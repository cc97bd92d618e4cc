using System.Globalization;
using Chirps.Node;
using Orleans.Serialization;

namespace Chirps.Clustering;

/// <summary>Stores Orleans' membership table as one agreed value of about 300 bytes for each silo. The version of the value ensures that a change applies to the table that was read, as Orleans requires.</summary>
internal sealed class MeshMembershipTable(Func<IAgreedValues> values, Func<MeshNode> node, TimeProvider time, Serializer serializer, string clusterId) : IMembershipTable
{
    private readonly string _key = KeyOf(clusterId);

    public async Task InitializeMembershipTable(bool tryInitTableVersion) => await ReadAll().ConfigureAwait(false);

    public async Task DeleteMembershipTableEntries(string clusterId) => await values().WriteAsync(KeyOf(clusterId), default).ConfigureAwait(false);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => ChangeAsync(table => new MembershipTableData(
        [.. table.Members.Where(row => row.Item1.Status != SiloStatus.Dead || Latest(row.Item1) >= beforeDate.UtcDateTime)], table.Version));

    public async Task<MembershipTableData> ReadAll()
    {
        while (true)
        {
            var (table, version) = await ReadAsync().ConfigureAwait(false);

            // A silo that is not in the table yet stores these changes when it adds its row. A separate write would conflict with other starting silos, which then back off for seconds.
            if (!MarkLost(table) || !table.Members.Any(row => SiloProcess.Parse(row.Item2) == Self))
            {
                return table;
            }

            // Orleans ignores a changed table if its version is the same.
            var next = table.Version.Version + 1;
            table = new MembershipTableData([.. table.Members], new TableVersion(next, next.ToString(CultureInfo.InvariantCulture)));
            if ((await WriteAsync(table, version).ConfigureAwait(false)).IsWritten)
            {
                return table;
            }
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

    private SiloProcess Self => new(node().Membership.Self.Id, node().Membership.Self.Generation);

    private static string KeyOf(string clusterId) => $"orleans/{clusterId}/members";

    private static DateTime Latest(MembershipEntry entry) => entry.IAmAliveTime > entry.StartTime ? entry.IAmAliveTime : entry.StartTime;

    private static Tuple<MembershipEntry, string>? Find(MembershipTableData table, SiloAddress silo) => table.Members.FirstOrDefault(row => row.Item1.SiloAddress.Equals(silo));

    private async Task<bool> ReplaceRowAsync(MembershipEntry entry, string? etag, TableVersion version)
    {
        var isReplaced = false;
        await ChangeAsync(table =>
        {
            var old = Find(table, entry.SiloAddress);
            isReplaced = table.Version.VersionEtag == version.VersionEtag && old?.Item2 == etag;
            if (!isReplaced)
            {
                return null;
            }

            MarkLost(table);

            // Each silo adds its own row, so a new row belongs to this process. Later changes can come from other silos and keep the process.
            var process = old is null ? Self : SiloProcess.Parse(old.Item2) ?? default;
            return new MembershipTableData(
                [.. table.Members.Where(row => row != old), Tuple.Create(entry, process.ToEtag(version.Version))],
                new TableVersion(version.Version, version.Version.ToString(CultureInfo.InvariantCulture)));
        }).ConfigureAwait(false);
        return isReplaced;
    }

    private bool MarkLost(MembershipTableData table) => LostSilos.Mark(table, node().Membership, time.GetUtcNow());

    private async Task ChangeAsync(Func<MembershipTableData, MembershipTableData?> change)
    {
        while (true)
        {
            var (table, version) = await ReadAsync().ConfigureAwait(false);
            if (change(table) is not { } next || (await WriteAsync(next, version).ConfigureAwait(false)).IsWritten)
            {
                return;
            }
        }
    }

    private Task<AgreedWrite> WriteAsync(MembershipTableData table, long version) => values().WriteAsync(_key, serializer.SerializeToArray(table), version);

    private async Task<(MembershipTableData Table, long Version)> ReadAsync()
    {
        var value = await values().ReadAsync(_key).ConfigureAwait(false);
        return (value.Value.IsEmpty ? new MembershipTableData(new TableVersion(0, "0")) : serializer.Deserialize<MembershipTableData>(value.Value)!, value.Version);
    }
}
