namespace Chirps.Faults.Checkers;

/// <summary>The program that the workers of a run are. Silos have their own runs, because a silo that is declared dead ends its process.</summary>
internal enum Setup
{
    Mesh,
    Orleans,

    /// <summary>A web application without leases, as in <c>deploy/kubernetes/replaceable</c>.</summary>
    Web,
}

internal static class Setups
{
    /// <summary>The setups of a case that names none.</summary>
    public static IReadOnlyList<Setup> Usual { get; } = [Setup.Mesh, Setup.Orleans];

    /// <summary>Returns a checker for each workload of the setup.</summary>
    public static Checker[] Checkers(this Setup setup) => setup switch
    {
        Setup.Orleans => [new OrleansChecker(), new HealthChecker(setup)],
        Setup.Web => [new MembershipChecker(), new DurableChecker(), new TimedChecker(), new HubChecker(), new HealthChecker(setup)],
        _ =>
        [
            new MembershipChecker(), new MessageChecker(), new EmitChecker(), new DurableChecker(), new LeaseChecker(), new StreamChecker(), new CertificateChecker(),
            new HubChecker(), new CacheChecker(), new LockChecker(), new TimedChecker(), new HealthChecker(setup),
        ],
    };
}
