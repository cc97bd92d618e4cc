using System.Diagnostics.CodeAnalysis;
using Chirps.Consensus.Classes;
using Chirps.Consensus.Leases;
using Chirps.Hosting;
using Chirps.Hosting.Schedules;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Consensus;

/// <summary>Adds classes that run as leaders, as shards or on a schedule. Call the methods and <c>AddChirpsConsensus</c> on every node that can do the work.</summary>
/// <remarks>
/// Each run gets a new scope of services, and a new instance of the class unless you have registered it yourself. A class asks for leases when the hosted services that were added
/// before it have started, and until the host begins to stop. Its exceptions are logged and counted, and never stop the host.
/// </remarks>
public static class ChirpsLeaseExtensions
{
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>Runs a class on one node at a time. After an exception, the node releases the lease, pauses, and waits in line again.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="name">The name of the lease: any text of up to 1,000 characters.</param>
    /// <param name="leaseTime">A longer lease time, as for <see cref="ILeases.WithLeaseTime"/>; zero for the configured one.</param>
    /// <exception cref="ArgumentException">The name is invalid, or another class of this host has it.</exception>
    public static IServiceCollection AddLeader<[DynamicallyAccessedMembers(Constructors)] TLeader>(this IServiceCollection services, string name, TimeSpan leaseTime = default)
        where TLeader : class, IMeshLeader
        => Add<TLeader>(services, name, isSharded: false, leaseTime, (runner, stopping, _) => runner.LeadAsync<TLeader>(name, leaseTime, stopping));

    /// <summary>Distributes numbered shards over the nodes, and runs a class for each one. After an exception, that shard pauses and starts again, on another node if it keeps failing.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="name">The name of the work: up to 249 bytes of UTF-8.</param>
    /// <param name="shards">The number of shards. A new number applies when all nodes with the former one have stopped.</param>
    /// <param name="leaseTime">A longer lease time, as for <see cref="ILeases.WithLeaseTime"/>; zero for the configured one.</param>
    /// <exception cref="ArgumentException">The name or the number is invalid, or other shards of this host have the name.</exception>
    public static IServiceCollection AddShards<[DynamicallyAccessedMembers(Constructors)] TShard>(this IServiceCollection services, string name, int shards, TimeSpan leaseTime = default)
        where TShard : class, IMeshShard
    {
        SharedWork.Check(name, shards);
        return Add<TShard>(services, name, isSharded: true, leaseTime, (runner, stopping, _) => runner.ShareAsync<TShard>(name, shards, leaseTime, stopping));
    }

    /// <summary>Runs a class on a schedule, each occurrence on one node. Runs overlap only if one outlasts its lease. If occurrences were missed, the latest one runs as soon as possible.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="name">The name of the schedule, and of the lease that is held during each run.</param>
    /// <param name="schedule">A cron expression, such as <c>0 3 * * *</c>. With six fields, the first one is the second.</param>
    /// <param name="options">The time zone and the clock; <see langword="null"/> for UTC and the clock of the host.</param>
    /// <param name="leaseTime">A longer lease time, as for <see cref="ILeases.WithLeaseTime"/>; zero for the configured one.</param>
    /// <exception cref="ArgumentException">The name or the expression is invalid, or another class of this host has the name.</exception>
    public static IServiceCollection AddSchedule<[DynamicallyAccessedMembers(Constructors)] TJob>(
        this IServiceCollection services, string name, string schedule, ScheduleOptions? options = null, TimeSpan leaseTime = default)
        where TJob : class, IMeshJob
    {
        options ??= new ScheduleOptions();
        _ = new CronSchedule(schedule, options.TimeZone, DateTimeOffset.UnixEpoch); // an invalid expression fails in the line that has it
        return Add<TJob>(services, name, isSharded: false, leaseTime, (runner, stopping, canceled) => runner.ScheduleAsync<TJob>(name, schedule, options, leaseTime, stopping, canceled));
    }

    private static IServiceCollection Add<[DynamicallyAccessedMembers(Constructors)] TClass>(
        IServiceCollection services, string name, bool isSharded, TimeSpan leaseTime, Func<ClassRunner, CancellationToken, CancellationToken, Task> run)
        where TClass : class
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        LeaseService.CheckLeaseTime(leaseTime);
        if (ConsensusLimits.NameProblem(name) is { } problem)
        {
            throw new ArgumentException($"The name {problem}.", nameof(name));
        }

        var used = new UsedName(name, isSharded);
        if (services.Any(service => service.ServiceType == typeof(UsedName) && used.Equals(service.ImplementationInstance)))
        {
            throw new ArgumentException($"A class with the name '{name}' was added before {typeof(TClass).Name}. Only one of them would run, so give each its own name.", nameof(name));
        }

        return HandlerClass.Add<TClass>(
            services.AddSingleton(used),
            (provider, _) => new ClaimingHandler((stopping, canceled) => run(RunnerOf(provider), stopping, canceled)),
            checkHost: static provider => RunnerOf(provider));

        static ClassRunner RunnerOf(IServiceProvider provider)
            => provider.GetService<ClassRunner>() ?? throw new InvalidOperationException($"The class {typeof(TClass).Name} needs leases. Call AddChirpsConsensus, too.");
    }

    /// <summary>Leaders and schedules use the name for their lease. Shards append their number, so they do not compete with those.</summary>
    private sealed record UsedName(string Name, bool IsSharded);
}
