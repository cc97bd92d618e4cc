namespace Chirps.Faults.Checkers;

/// <summary>The program that the workers of a run are. Silos have their own runs, because a silo that is declared dead ends its process.</summary>
internal enum Setup
{
    Mesh,
    Orleans,
}

internal static class Setups
{
    /// <summary>Returns a checker for each workload of the setup.</summary>
    public static Checker[] Checkers(this Setup setup) => setup == Setup.Orleans
        ? [new OrleansChecker(), new HealthChecker(setup)]
        :
        [
            new MembershipChecker(), new MessageChecker(), new EmitChecker(), new DurableChecker(), new LeaseChecker(), new StreamChecker(), new CertificateChecker(),
            new HubChecker(), new CacheChecker(), new LockChecker(), new TimedChecker(), new HealthChecker(setup),
        ];
}
