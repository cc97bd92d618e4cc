using Orleans.Streams;

namespace Chirps.Tests;

/// <summary>Gives the oldest Orleans the methods that tests call. In the newest one, their predecessors are obsolete.</summary>
internal static class OrleansCalls
{
    public static Task<MembershipTableData> ReadAllAsync(this IMembershipTable table, CancellationToken cancellationToken)
        => table.ReadAll().WaitAsync(cancellationToken);

    public static Task<MembershipTableData> ReadRowAsync(this IMembershipTable table, SiloAddress silo) => table.ReadRow(silo);

    public static Task<bool> InsertRowAsync(this IMembershipTable table, MembershipEntry row, TableVersion version, CancellationToken cancellationToken)
        => table.InsertRow(row, version).WaitAsync(cancellationToken);

    public static Task<bool> UpdateRowAsync(this IMembershipTable table, MembershipEntry row, string tag, TableVersion version)
        => table.UpdateRow(row, tag, version);

    public static Task<int> GetTotalActivationCount(this IManagementGrain grain, CancellationToken cancellationToken)
        => grain.GetTotalActivationCount().WaitAsync(cancellationToken);

    public static Task<IList<IBatchContainer>> GetQueueMessagesAsync(this IQueueAdapterReceiver receiver, int count, CancellationToken cancellationToken)
        => receiver.GetQueueMessagesAsync(count).WaitAsync(cancellationToken);
}
