using System.Net;
using Chirps.Clustering;
using Chirps.Consensus;
using Chirps.Faults;
using Chirps.Faults.Workloads;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Postgres;
using Chirps.SignalR;
using Orleans.Configuration;

// Settings beside those of Chirps: Process (its name), Journal (a file), Role (Mesh, Web, Orleans or Idle), and for a silo its Silo and Gateway endpoints,
// its Cluster, IsLater (than the first start), AwaitedNodes and IsUnlike (it lacks a grain class). See Habits for Careless and FailsToStart.
var builder = WebApplication.CreateSlimBuilder(args);
var settings = builder.Configuration;
using var journal = new JournalWriter(settings["Journal"]!);
builder.Logging.ClearProviders().AddProvider(new JournalLogger(journal)).AddFilter("Microsoft.AspNetCore", LogLevel.Warning)
    .AddFilter("Microsoft.Extensions.Diagnostics.HealthChecks", LogLevel.None); // it logs an error for each check of a node that is not ready
var habits = new Habits(settings);
builder.Services.AddSingleton(journal).AddSingleton(habits).AddSingleton<Worker>();
builder.Services.AddHealthChecks().AddChirps();

switch (settings["Role"])
{
    case "Mesh":
        builder.Services.AddChirps(settings).AddChirpsConsensus();
        builder.WebHost.ListenOnMesh(StreamWorkload.HttpService);
        builder.Services
            .AddHostedService<MembershipWorkload>()
            .AddHostedService<MessageWorkload>()
            .AddHostedService<EmitWorkload>()
            .AddHostedService<DurableWorkload>()
            .AddHostedService<LeaseWorkload>()
            .AddHostedService<StreamWorkload>();
        builder.AddAdapterWorkloads();
        break;
    case "Web":
        builder.Services.AddChirps(settings).AddChirpsPostgres("shop");
        builder.Services.AddSignalR().AddChirps();
        builder.Services
            .AddHostedService<MembershipWorkload>()
            .AddHostedService<DurableWorkload>()
            .AddHostedService<HubWorkload>();
        break;
    case "Orleans":
        // A pod has its endpoints from the manifest.
        if (IPEndPoint.TryParse(settings["Silo"] ?? "", out var endpoint))
        {
            builder.UseOrleans(silo => silo.ConfigureEndpoints(endpoint.Address, endpoint.Port, IPEndPoint.Parse(settings["Gateway"]!).Port));
        }

        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (settings["Cluster"] ?? "faults", "faults"))
            .AddChirps()
            .UseChirpsClustering()
            .UseChirpsFailover());
        builder.Services.AddHostedService<OrleansWorkload>();
        builder.UseOrleans(static silo => silo.AddChirpsStreams(EventWorkload.Name));
        builder.Services.AddHostedService<EventWorkload>();
        if (settings.GetValue<bool>("IsUnlike"))
        {
            builder.Services.PostConfigure<GrainTypeOptions>(static grains => grains.Classes.Remove(typeof(RareGrain)));
        }

        break;
    default:
        builder.Services.AddChirps(settings);
        break;
}

#if TIMED
if (settings.GetValue<bool>("Timed") && settings["Role"] is ("Mesh" or "Web"))
{
    builder.Services.AddHostedService<TimedWorkload>().AddRecurringMessage(TimedWorkload.Channel, $"*/{Occurred.PeriodSeconds} * * * * *");
}
#endif

if (settings["Chirps:Backends:Postgres:ConnectionString"] is not null)
{
    builder.Services.AddChirpsPostgres();
}

habits.Rearrange(builder.Services, isSilo: settings["Role"] == "Orleans");
builder.Services.AddHostedService<StatusReporter>();
var app = builder.Build();
app.Map("/bytes", static bytes => bytes.Run(StreamWorkload.AnswerHttpAsync)); // before routing, whose first request compiles all endpoints for a second or more
if (habits.KeepsResponseOpen)
{
    app.Map(Habits.OpenResponsePath, static open => open.Run(static async context => await Task.WhenAny(Task.Delay(Timeout.Infinite, context.RequestAborted))));
    app.Lifetime.ApplicationStarted.Register(() => _ = Habits.KeepResponseOpenAsync(settings["urls"]!));
}

app.UseRouting();
app.MapChirps();
app.Services.GetRequiredService<Worker>().ReadCommands();
var stopping = app.Lifetime.ApplicationStopping;
try
{
    await app.RunAsync();
}
catch (OperationCanceledException) when (stopping.IsCancellationRequested)
{
    // Every host throws this if it gets SIGTERM while it starts.
}
