namespace Chirps.Faults.Workloads;

/// <summary>Records each death that this node sees. <see cref="StatusReporter"/> records its view.</summary>
public sealed class MembershipWorkload(Worker worker, IMesh mesh) : Workload(worker, mesh)
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await foreach (var change in Mesh.WatchMembershipAsync(stoppingToken))
        {
            if (change is MemberStatusChanged { NewState: MemberState.Dead })
            {
                Worker.Record(new DeclaredDead(change.Member.Id.Value));
            }
        }
    }
}
