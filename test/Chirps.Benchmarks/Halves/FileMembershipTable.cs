using System.Globalization;
using Orleans.Serialization;

namespace Chirps.Benchmarks.Halves;

/// <summary>Orleans' membership table in a file that the silos of one machine share. Like a database, it stays reachable for silos that cannot reach each other.</summary>
internal sealed class FileMembershipTable(string path, Serializer serializer) : IMembershipTable
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(5);

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task DeleteMembershipTableEntries(string clusterId) => ChangeAsync(static _ => new MembershipTableData(new TableVersion(0, "0")));

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => Task.CompletedTask;

    public Task<MembershipTableData> ReadAll() => ChangeAsync(static table => table);

    public async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        var table = await ReadAll();
        return new MembershipTableData([.. table.Members.Where(row => row.Item1.SiloAddress.Equals(key))], table.Version);
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => WriteAsync(entry, null, tableVersion);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) => WriteAsync(entry, etag, tableVersion);

    public Task UpdateIAmAlive(MembershipEntry entry) => ChangeAsync(table =>
    {
        table.Members.Single(row => row.Item1.SiloAddress.Equals(entry.SiloAddress)).Item1.IAmAliveTime = entry.IAmAliveTime;
        return table;
    });

    /// <summary>Writes a row if neither the row nor the table has changed since it was read.</summary>
    private async Task<bool> WriteAsync(MembershipEntry entry, string? etag, TableVersion version)
    {
        var isWritten = false;
        _ = await ChangeAsync(table =>
        {
            var old = table.Members.SingleOrDefault(row => row.Item1.SiloAddress.Equals(entry.SiloAddress));
            if (table.Version.VersionEtag != version.VersionEtag || old?.Item2 != etag)
            {
                return table;
            }

            isWritten = true;
            var next = version.Version.ToString(CultureInfo.InvariantCulture);
            return new MembershipTableData([.. table.Members.Where(row => row != old), Tuple.Create(entry, next)], new TableVersion(version.Version, next));
        });
        return isWritten;
    }

    /// <summary>Reads and changes the table, while no other process can access it.</summary>
    private async Task<MembershipTableData> ChangeAsync(Func<MembershipTableData, MembershipTableData> change)
    {
        using var file = await OpenAsync();
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        var table = change(bytes.Length == 0 ? new MembershipTableData(new TableVersion(0, "0")) : serializer.Deserialize<MembershipTableData>(bytes)!);
        file.SetLength(0);
        file.Write(serializer.SerializeToArray(table));
        return table;
    }

    private async Task<FileStream> OpenAsync()
    {
        while (true)
        {
            try
            {
                return new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException)
            {
                await Task.Delay(_pause); // another silo has it open
            }
        }
    }
}
