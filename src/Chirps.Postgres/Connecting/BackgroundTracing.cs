using System.Diagnostics;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Keeps polls and other statements that belong to no trace from starting one each.</summary>
internal static class BackgroundTracing
{
    /// <summary>The manual names it in the filter for an application's data source.</summary>
    private const string Name = "chirps.background";

    /// <summary>Unless an activity is running, starts one that is not sampled. The default sampler of OpenTelemetry then drops its children.</summary>
    public static Activity? Begin() => Activity.Current is { IsStopped: false }
        ? null
        : new Activity(Name).SetParentId(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.None).Start();

    /// <summary>Has that effect with every sampler, in a data source of Chirps.</summary>
    public static void Exclude(NpgsqlTracingOptionsBuilder tracing) => tracing
        .ConfigureBatchFilter(static _ => Activity.Current?.OperationName != Name)
        .ConfigureCommandFilter(static _ => Activity.Current?.OperationName != Name)
        .EnablePhysicalOpenTracing(false);
}
